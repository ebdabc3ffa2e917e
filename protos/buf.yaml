version: v2
lint:
  use:
    - STANDARD
  ignore:
    # Other projects define these files.
    - google/rpc
    - grpc/health
  # These names are already in use by clients, peers or stored logs.
  ignore_only:
    ENUM_VALUE_PREFIX:
      - lockstep/log
    ENUM_ZERO_VALUE_SUFFIX:
      - lockstep/log
    FILE_LOWER_SNAKE_CASE:
      - lockstep/facts/common/v1/token-settings.proto
    RPC_REQUEST_RESPONSE_UNIQUE:
      - lockstep/sys/v1/cluster.proto
    RPC_REQUEST_STANDARD_NAME:
      - lockstep/sys/v1/cluster.proto
    RPC_RESPONSE_STANDARD_NAME:
      - lockstep/sys/v1/cluster.proto
    SERVICE_SUFFIX:
      - lockstep/peer
breaking:
  use:
    - FILE
