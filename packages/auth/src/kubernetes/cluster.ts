import { type Call, type Decision, type Expect, observe } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { booleanField, type FieldSpec, type FieldValues, listField, textField } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { memoise } from '@lockstep/contract/state';
import { checkTlsCertificates } from '@lockstep/x509/untrusted-key';
import { pemLengthMax, tokenLengthMax } from '../signed-token/limits.ts';
import { pemKeys } from '../signed-token/verify-signature.ts';
import { type KubernetesConfig, kubernetesConfigCodec, type KubernetesFact } from './facts.generated.ts';
import { configKey } from './keys.ts';
import { resolveConnection } from './pod.ts';

/** How to reach the API server, and what to know of its tokens. */
export interface Cluster {
  readonly url: string;
  readonly ca: string;
  /** What we show it; undefined where each account's own token must do. */
  readonly ownToken: string | undefined;
  readonly config: KubernetesConfig;
  /** The configuration is the same still when the decision is applied. */
  readonly unchanged: Expect;
}

export const configFields: {
  readonly kubernetes_host: FieldSpec<string>;
  readonly kubernetes_ca_cert: FieldSpec<string>;
  readonly token_reviewer_jwt: FieldSpec<string>;
  readonly pem_keys: FieldSpec<readonly string[]>;
  readonly disable_local_ca_jwt: FieldSpec<boolean>;
  readonly issuer: FieldSpec<string>;
  readonly disable_iss_validation: FieldSpec<boolean>;
  readonly verify_locally: FieldSpec<boolean>;
} = {
  kubernetes_host: textField({ description: "The API server's address; in a pod, its own unless given", default: '' }),
  kubernetes_ca_cert: textField({
    description: "The API server's authority in PEM; in a pod, its own unless given",
    default: '',
    max: pemLengthMax,
  }),
  token_reviewer_jwt: textField({
    description:
      "Shown to the API server when it reviews tokens; the default is the pod's token if the host may receive it, else the token under review",
    default: '',
    max: tokenLengthMax,
  }),
  pem_keys: listField({ description: 'Public keys in PEM, one of which must have signed each token', default: [] }),
  disable_local_ca_jwt: booleanField({ description: "Leave the pod's own authority and token alone", default: false }),
  issuer: textField({ description: 'Who must have issued the tokens, where that is looked at', default: '' }),
  disable_iss_validation: booleanField({ description: 'Do not look at the issuer', default: true }),
  verify_locally: booleanField({
    description:
      "Verify tokens by pem_keys or the API server's published keys and don't ask it about each: faster, but the token of a deleted account or pod is good until it expires",
    default: false,
  }),
};

/** Replaces the whole configuration, as in Vault. Refuses one that can't reach a cluster from this node. */
export async function writeConfig(
  call: Call,
  fields: FieldValues<typeof configFields>,
): Promise<Decision<KubernetesFact>> {
  const config: KubernetesConfig = {
    host: fields.kubernetes_host.replace(/\/+$/, ''),
    caCertificate: fields.kubernetes_ca_cert,
    reviewerToken: fields.token_reviewer_jwt,
    publicKeys: fields.pem_keys,
    ignoresPod: fields.disable_local_ca_jwt,
    issuer: fields.issuer,
    ignoresIssuer: fields.disable_iss_validation,
    verifiesLocally: fields.verify_locally,
  };
  if (config.host !== '' && !/^https?:\/\/[^/]/.test(config.host))
    throw fieldError('kubernetes_host', 'must be an address such as https://10.96.0.1:443');
  checkTlsCertificates(config.caCertificate, 'kubernetes_ca_cert');
  pemKeys('pem_keys', config.publicKeys);
  const { url, ca, isPodTokenWithheld } = await resolveConnection(call.environment, config);
  if (url === undefined) throw new LockstepError('invalid-input', 'no host provided');
  if (ca === undefined)
    throw fieldError('kubernetes_ca_cert', 'must be given: no CA certificate from a local pod is available');
  return {
    facts: [{ type: 'configWritten', ...config }],
    reply: isPodTokenWithheld ? { warnings: [podTokenWithheld] } : {},
  };
}

const podTokenWithheld =
  "this node does not send its pod's token to kubernetes_host, so each client's token must review itself; set token_reviewer_jwt, or list the host in the node's pod_token_hosts";

export function readConfig(call: Call): Decision<KubernetesFact> {
  const stored = call.state.get(configKey);
  if (stored === undefined) throw new LockstepError('not-found', '');
  return { reply: { data: configReply(decodeConfig(stored)) } };
}

function configReply(config: KubernetesConfig): JsonObject {
  return {
    kubernetes_host: config.host,
    kubernetes_ca_cert: config.caCertificate,
    token_reviewer_jwt_set: config.reviewerToken !== '',
    pem_keys: config.publicKeys,
    disable_local_ca_jwt: config.ignoresPod,
    issuer: config.issuer,
    disable_iss_validation: config.ignoresIssuer,
    verify_locally: config.verifiesLocally,
  };
}

const decodeConfig = memoise((bytes) => kubernetesConfigCodec.decode(bytes));
const noConfig: KubernetesConfig = { ...kubernetesConfigCodec.initial, ignoresIssuer: true };

/** The cluster as it was configured; for the rest, and without any configuration, that of the pod in which this node runs. */
export async function findCluster(call: Call): Promise<Cluster> {
  const { value, unchanged } = observe(call.state, configKey);
  const config = value === undefined ? noConfig : decodeConfig(value);
  const { url, ca, token } = await resolveConnection(call.environment, config);
  if (url === undefined || ca === undefined)
    throw new LockstepError(
      'failed-precondition',
      'could not load backend configuration: the mount has none, and this node runs in no pod',
    );
  return { url, ca, ownToken: token, config, unchanged };
}
