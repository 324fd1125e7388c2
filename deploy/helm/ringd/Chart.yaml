apiVersion: v2
name: ringd
description: A ringd cluster with TLS, accounts and scheduled backups
version: 0.9.0
kubeVersion: ">=1.30.0-0"
