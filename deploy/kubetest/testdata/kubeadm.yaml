# kubeadm only makes the certificates and the administrator's kubeconfig.
apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
localAPIEndpoint:
  advertiseAddress: ${ADDRESS}
nodeRegistration:
  name: box
  criSocket: unix:///run/containerd/containerd.sock
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: ${VERSION} # without it, kubeadm asks the internet
encryptionAlgorithm: ECDSA-P256
