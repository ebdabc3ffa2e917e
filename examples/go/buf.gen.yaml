version: v2
inputs:
  - directory: ../../protos
    paths:
      - ../../protos/lockstep/auth
      - ../../protos/lockstep/pki
# The protos declare the Go packages lockstep/api/…, which are part of this module. For a module with another name, set
# go_package_prefix with buf's managed mode.
plugins:
  - local: [go, tool, protoc-gen-go]
    out: .
    opt: module=lockstep
  - local: [go, tool, protoc-gen-go-grpc]
    out: .
    opt: module=lockstep
