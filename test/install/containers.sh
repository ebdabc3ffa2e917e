# Stands in for Docker and Kubernetes in the commands of the docs. The real helm and docker-compose render the manifests.
fixture=$(dirname "${BASH_SOURCE[0]}")/containers.fixture.ts

start() { sh "containers/$1/start" >>"containers/$1/log" 2>&1 3>"containers/$1/process" & echo $! >"containers/$1/job"; }
stop() { kill -TERM "$(sed -n 's/.*"child-pid": \([0-9]*\).*/\1/p' "containers/$1/process")" && wait "$(cat "containers/$1/job")"; }
probe() { until sh "containers/$1/$2"; do kill -0 "$(cat "containers/$1/job")" || exit; sleep 0.2; done; }
trap 'for name in $(ls containers); do tail -n 5 "containers/$name/log" >&2; stop "$name" || true; done' EXIT

helm() {
  command helm template "${@:2}" | node "$fixture" helm
  # Alone, the first pod waits for the others: it must be live and not ready.
  start vault-0
  probe vault-0 live
  if sh containers/vault-0/ready; then exit 1; fi
  start vault-1
  start vault-2
}

kubectl() {
  if [ "$1" = -n ]; then shift 2; fi
  case "$1 $2" in
  'create namespace') ;;
  'create secret') IFS== read -r _ key file <<<"$5" && install -D -m 400 "$file" "secrets/$4/$key" ;;
  'exec -i') sh "containers/$3/exec" "${@:5}" ;;
  exec*) sh "containers/$2/exec" "${@:4}" </dev/null ;;
  # The pods have no API server to publish the CA in.
  'get configmap') cat containers/vault-0/data/identity/ca.pem ;;
  'wait --for=create') ;;
  wait*) for word; do if [[ $word == pod/* ]]; then probe "${word#pod/}" ready && probe "${word#pod/}" live; fi; done ;;
  'delete pod')
    stop "$3"
    find "containers/$3/tmp" -mindepth 1 -delete
    # Apply the permissions that the kubelet sets for fsGroup when it mounts a volume.
    chmod -R g+rwX "containers/$3/data" "containers/$3/audit"
    start "$3"
    ;;
  *) exit 1 ;;
  esac
}

docker() {
  case "$1 $2" in
  'compose up')
    docker-compose config | node "$fixture" compose
    for name in $(ls containers); do start "$name"; done
    ;;
  'compose exec') sh "containers/$4/exec" "${@:5}" ;;
  *) exit 1 ;;
  esac
}
