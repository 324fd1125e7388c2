# Each path is the root that its .proto files' names are relative to.
# "make lint" checks the rules under "breaking" against the last release. Programs generate code from
# the files in api, so their names count too. Between members and sites, only the bytes do.
version: v2
modules:
  - path: api
    breaking: { use: [FILE] }
  - path: internal/peer
    breaking: { use: [WIRE] }
  - path: internal/feature/site/mirror
    breaking: { use: [WIRE] }
