// Checks the kubelet's requests. A pod's author controls its attributes and `secrets`, but not the target path.
import { status } from '@grpc/grpc-js';
import { Secret } from '@lockstep/contract/secret';
import { decodeJwt } from 'jose';
import { StatusError } from '../grpc-methods.ts';
import type { PublishRequest } from './messages.ts';

/** Maximum `fsGroup`, as in Kubernetes. */
const groupIdMax = 2 ** 31 - 1;

export interface DriverSettings {
  /** The name of the CSIDriver object. */
  readonly name: string;
  /** The kubelet's `--root-dir`, without a trailing slash. */
  readonly kubeletDirectory: string;
  /** Mount path of the Kubernetes auth method, without `auth/`. */
  readonly authPath: string;
  /** The audience in the `tokenRequests` of the CSIDriver object. */
  readonly audience: string;
  /** The default of the attribute `spiffe`, such as `spiffe/role/pods`. */
  readonly spiffe: string | undefined;
}

export interface VolumeRequest {
  /** `NAMESPACE/POD/VOLUME`, for logs and for the variables in a certificate's names. */
  readonly name: string;
  readonly targetPath: string;
  /** The pod's `volumeAttributes`, which are not checked yet. */
  readonly attributes: { readonly [name: string]: string };
  /** The pod's `fsGroup`. */
  readonly groupId: number | undefined;
  /** The pod's service account token. */
  readonly token: Secret;
}

/** The prefix of the keys that the kubelet adds. Later versions may add more. */
const kubeletPrefix = 'csi.storage.k8s.io/';
const tokensKey = `${kubeletPrefix}serviceAccount.tokens`;

/** @throws {StatusError} INVALID_ARGUMENT. No message quotes a token. */
export function parseVolumeRequest(request: PublishRequest, settings: DriverSettings): VolumeRequest {
  const { targetPath, isReadOnly, secrets, context } = request;
  const { podUid, volumeName } = parseTargetPath(targetPath, settings);
  // A container that could write to the volume could plant links for the driver, which runs as root.
  if (!isReadOnly) throw refuse('the volume must set readOnly: true');
  if (secrets.some(({ key }) => key !== tokensKey)) throw refuse('the volume must not set nodePublishSecretRef');
  // With `serviceAccountTokenInSecrets` in the CSIDriver object, the kubelet puts the tokens in `secrets` (KEP-5538).
  const found = decodeTokens([...secrets, ...context].find(({ key }) => key === tokensKey)?.value, settings.audience);
  if (found === undefined)
    throw refuse(
      `the kubelet sent no token for the audience "${settings.audience}"; check tokenRequests in the CSIDriver object`,
    );
  // Lockstep verifies the token's signature at login, and with it these claims.
  if (found.podUid !== podUid) throw refuse('the service account token was not issued for this pod');
  const attributes = context.filter(({ key }) => !key.startsWith(kubeletPrefix)).map(({ key, value }) => [key, value]);
  return {
    name: `${found.podName}/${volumeName}`,
    targetPath,
    attributes: Object.fromEntries(attributes),
    groupId: parseGroupId(request.capability?.mount?.group ?? ''),
    token: found.token,
  };
}

function parseGroupId(group: string): number | undefined {
  if (group === '') return undefined;
  if (/^\d+$/.test(group) && Number(group) <= groupIdMax) return Number(group);
  throw refuse(`the pod's fsGroup must be a number from 0 to ${groupIdMax}`);
}

/** @throws {StatusError} INVALID_ARGUMENT, unless the path is where the kubelet keeps a pod's CSI volume. */
export function parseTargetPath(
  path: string,
  { kubeletDirectory }: Pick<DriverSettings, 'kubeletDirectory'>,
): { readonly podUid: string; readonly volumeName: string } {
  const [, root, podUid, volumeName] =
    /^(.*)\/pods\/([\w-]+)\/volumes\/kubernetes\.io~csi\/([\w-]+)\/mount$/.exec(path) ?? [];
  if (root !== kubeletDirectory || podUid === undefined || volumeName === undefined)
    throw refuse(`${path} is not a pod's volume in ${kubeletDirectory}; check the chart's csiDriver.kubeletDirectory`);
  return { podUid, volumeName };
}

interface PodToken {
  readonly token: Secret;
  readonly podUid: string;
  /** With its namespace. */
  readonly podName: string;
}

interface PodClaims {
  readonly 'kubernetes.io': {
    readonly namespace: string;
    readonly pod: { readonly name: string; readonly uid: string };
  };
}

function decodeTokens(json: string | undefined, audience: string): PodToken | undefined {
  try {
    const token: string = JSON.parse(json ?? '')[audience].token;
    const { namespace, pod } = decodeJwt<PodClaims>(token)['kubernetes.io'];
    return { token: Secret.fromText(token), podUid: pod.uid, podName: `${namespace}/${pod.name}` };
  } catch {
    // The error of `JSON.parse` would quote the tokens.
    return undefined;
  }
}

const refuse = (message: string): StatusError => new StatusError(status.INVALID_ARGUMENT, message);
