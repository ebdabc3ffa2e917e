// Runs the chart's containers in the guest, as static pods of a kubelet that has no control plane.
import { parseAllDocuments } from 'yaml';
import { repositoryRoot } from '../../scripts/source-tree.ts';
import { bash } from '../install/release.fixture.ts';

interface PodSpec {
  readonly securityContext?: object;
  readonly containers: readonly [{ readonly name: string; readonly image: string; readonly securityContext: object }];
  readonly volumes: readonly { readonly name: string; readonly configMap?: object }[];
}

/** The kubelet's directory is not the chart's, because it cannot register a CSI driver without a control plane. */
export const startKubeletScript = `
cat > /etc/containerd/config.toml <<END
version = 2
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "localhost/pause:test"
END
cat > kubelet.yaml <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
staticPodPath: /etc/pods
enableServer: false
address: 127.0.0.1
readOnlyPort: 10255
authentication: { webhook: { enabled: false } }
authorization: { mode: AlwaysAllow }
makeIPTablesUtilChains: false
END
mkdir -p /etc/pods /var/lib/kubelet/{pods,plugins_registry}
systemctl start containerd
systemd-run --unit kubelet kubelet --config $PWD/kubelet.yaml --root-dir /var/lib/static-pods`;

/**
 * Returns the pod template of the chart's server or CSI driver.
 * The driver uses the namespace `team-a` of the guest's node.
 */
export async function renderPodSpec(kind: 'StatefulSet' | 'DaemonSet'): Promise<PodSpec> {
  const values = [
    'server.image.repository=localhost/lockstep,server.image.tag=test,server.image.pullPolicy=Never',
    'csiDriver.enabled=true,csiDriver.address=https://node-1.example.com:8200,csiDriver.caConfigMapName=ca',
    'csiDriver.authPath=jwt,csiDriver.extraEnvironmentVars.LOCKSTEP_NAMESPACE=team-a',
  ];
  const manifest = await bash(`helm template lockstep deploy/helm/lockstep --set ${values.join(',')}`, repositoryRoot);
  const objects = parseAllDocuments(manifest).map((document) => document.toJS());
  return objects.find((object) => object?.kind === kind).spec.template.spec;
}

/**
 * Returns a script that starts a pod in the guest's network, and waits until it is ready.
 * It fails if a container exits.
 */
export function buildStartPodScript(name: string, spec: object): string {
  const pod = { apiVersion: 'v1', kind: 'Pod', metadata: { name }, spec: { ...spec, hostNetwork: true } };
  return `base64 -d <<< ${btoa(JSON.stringify(pod))} > pod.json; mv pod.json /etc/pods/${name}.json
    until curl -s -o pods.json http://127.0.0.1:10255/pods && grep -qE '"ready":true|"terminated"' pods.json; do sleep 1; done
    if grep -q '"terminated"' pods.json; then tail /var/log/pods/*_${name}-*/*/*; rm /etc/pods/${name}.json; exit 1; fi`;
}

/** Returns a script that deletes the only pod, and waits until its containers have ended. */
export function buildDeletePodScript(name: string): string {
  return `rm /etc/pods/${name}.json; while [ -n "$(ctr --namespace k8s.io task list --quiet)" ]; do sleep 1; done`;
}

/** Returns a script that calls a method of the CSI driver, and prints the response's headers and trailers. */
export function buildCsiCallScript<Request>(
  method: { readonly path: string; readonly requestSerialize: (request: Request) => Buffer },
  request: Request,
): string {
  const frame = Buffer.concat([Buffer.alloc(5), method.requestSerialize(request)]);
  frame.writeUInt32BE(frame.length - 5, 1);
  return `base64 -d <<< ${frame.toString('base64')} | curl -sS --http2-prior-knowledge -D - -o /dev/null --data-binary @- \
    -H content-type:application/grpc -H te:trailers \
    --unix-socket /var/lib/kubelet/plugins_registry/csi.lockstep.sock http://localhost${method.path}`;
}
