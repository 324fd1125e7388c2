# Three members with TLS and accounts on one machine. docs/install.md has the commands.
name: ringd

x-image: &image
  image: localhost/ringd
  pull_policy: never
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  secrets: [admin-password]

x-member: &member
  <<: *image
  command:
    - --data-dir=/data
    - --listen=0.0.0.0:7600
    - --join=ringd:7600
    - --bootstrap-expect=3
    - --memory=512MiB
    - --tls-dir=/tls
    - --admin-password-file=/run/secrets/admin-password
  networks:
    default:
      aliases: [ringd] # one name for all members
  restart: unless-stopped
  stop_grace_period: 15s # a member stops within ten seconds
  ulimits:
    nofile: 65536

services:
  ringd-0:
    <<: *member
    hostname: ringd-0
    ports: ["127.0.0.1:7600:7600"]
    volumes: ["data-0:/data", "tls:/tls:ro"]
  ringd-1:
    <<: *member
    hostname: ringd-1
    ports: ["127.0.0.1:7610:7600"]
    volumes: ["data-1:/data", "tls:/tls:ro"]
  ringd-2:
    <<: *member
    hostname: ringd-2
    ports: ["127.0.0.1:7620:7600"]
    volumes: ["data-2:/data", "tls:/tls:ro"]

  # docker compose run --rm ringctl status
  ringctl:
    <<: *image
    profiles: [tools]
    entrypoint: [/bin/ringctl]
    environment:
      RINGCTL_ADDR: ringd:7600
      RINGCTL_TLS_CA: /tls/ca.crt
      RINGCTL_USER: admin
      RINGCTL_PASSWORD_FILE: /run/secrets/admin-password
    volumes: ["certs:/certs", "tls:/tls"]

secrets:
  admin-password:
    environment: ADMIN_PASSWORD

volumes:
  certs: # the CA and its key, which members don't see
  tls: # the certificate that the members share
  data-0:
  data-1:
  data-2:
