# Each path is the root that its .proto files' names are relative to.
version: v2
modules:
  - path: api
  - path: internal/peer
  - path: internal/site/mirror
