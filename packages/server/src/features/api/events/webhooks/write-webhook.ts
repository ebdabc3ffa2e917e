import type { Call, Decision } from '@lockstep/contract/engine';
import { assert, fieldError, LockstepError } from '@lockstep/contract/errors';
import { durationField, integerField, textField, type FieldValues, refuseNulls } from '@lockstep/contract/fields';
import { sourcesFactVersion } from '@lockstep/contract/login-source';
import { Secret } from '@lockstep/contract/secret';
import { emptyValue } from '@lockstep/contract/state';
import { caBundleLengthMax, checkTlsCertificates } from '@lockstep/x509/untrusted-key';
import type { TokenVerifier } from '../../../../request/runtime-interfaces.ts';
import { eventPathFilterLengthMax, eventTypeFilterLengthMax } from '../limits.ts';
import type { Webhook, WebhookFact } from '../../../../apply/webhooks/facts.generated.ts';
import { readWebhookNames, readWebhook } from '../../../../apply/webhooks/records.ts';
import { resolveWebhookAcl } from './webhook-acl.ts';
import { sourceVaultTokenIdPrefix } from '../../../../request/authorize/source-vault-identity.ts';
import { findValidToken } from '../../../../request/authorize/authenticate.ts';
import { describeOrigin } from '../../../../request/sources/origin.ts';

/** Maximum number of webhooks. The leader matches every event against each one, and holds a connection for each. */
export const webhooksMax = 32;
const webhookNameLengthMax = 64;
/** Minimum and maximum size of a signing key, from the Standard Webhooks specification. */
const webhookSigningKeyBytesMin = 24;
const webhookSigningKeyBytesMax = 64;
/** Default timeout of one request, from connecting to the end of the response. */
const webhookTimeoutSecondsDefault = 15;
const webhookTimeoutSecondsMax = 60;
/** Delivery attempts per event. Retries last about a day by default, and about a week at most. */
const webhookDeliveryAttemptsDefault = 300;
const webhookDeliveryAttemptsMax = 2_000;

type Values = FieldValues<typeof webhookFields>;

const defaults = {
  url: '',
  key: undefined,
  ca: '',
  types: '*',
  pathPrefix: '',
  timeoutSeconds: webhookTimeoutSecondsDefault,
  attemptsMax: webhookDeliveryAttemptsDefault,
};

export const webhookFields = refuseNulls({
  name: textField({ description: 'The name of the webhook', required: true, max: webhookNameLengthMax }),
  url: textField({ description: 'Webhook URL: HTTPS, or HTTP to a loopback address' }),
  secret: textField({ description: 'The signing key: whsec_ and 24 to 64 bytes in base64. Never returned' }),
  event_types: textField({
    description: 'The event types to send; * matches any text',
    max: eventTypeFilterLengthMax,
    creationDefault: { value: defaults.types },
  }),
  path: textField({ description: 'Send only events at or below this path', max: eventPathFilterLengthMax }),
  ca_cert: textField({
    display: 'multiline',
    description: "PEM CA certificates to trust instead of the system's",
    max: caBundleLengthMax,
  }),
  timeout: durationField({
    description: 'How long one attempt may take',
    creationDefault: { value: defaults.timeoutSeconds },
  }),
  max_attempts: integerField({
    description: 'Attempts before an event is dropped',
    min: 1,
    max: webhookDeliveryAttemptsMax,
    creationDefault: { value: defaults.attemptsMax },
  }),
});

/** Creates or changes a webhook. Omitted fields keep their values. */
export function writeWebhook(runtime: TokenVerifier, call: Call, values: Values): Decision<WebhookFact> {
  const { state, caller } = call;
  assert(caller !== undefined, 'a route that needs sudo has a caller');
  // Reject tokens issued by the Vault server being migrated from. Their entities do not exist in this cluster, so deny
  // rules with identity templates could not be enforced.
  if (caller.tokenId.startsWith(sourceVaultTokenIdPrefix))
    throw new LockstepError(
      'invalid-input',
      "a token of the source Vault can't write a webhook: log in to this cluster",
    );
  const { name } = values;
  if (!/^[\w.-]+$/.test(name)) throw fieldError('name', 'may contain only letters, digits, "_", "." and "-"');
  const before = readWebhook(state, name);
  if (before === undefined && readWebhookNames(state).length >= webhooksMax)
    throw new LockstepError('failed-precondition', `a cluster may have at most ${webhooksMax} webhooks`);
  // The webhook takes the policies of the client that edited it last. Otherwise a client could redirect a more
  // privileged webhook to its own server.
  const { policies, entityId, provenance: links } = caller;
  const webhook = {
    name,
    ...mergeSettings(values, before),
    policies,
    entityId,
    links,
    ...describeSources(runtime, call),
  };
  if (resolveWebhookAcl(runtime, webhook) === undefined)
    throw new LockstepError('denied', 'permission denied', {
      hint: `this webhook also needs read on sys/events/subscribe/${webhook.types}`,
    });
  return { facts: [{ type: 'webhookWritten', webhook, restoredMs: runtime.restoredMs }], reply: {} };
}

function describeSources(runtime: TokenVerifier, call: Call): Pick<Webhook, 'origin' | 'hasOnlyNamedPolicies'> {
  const token = call.presentedToken && findValidToken(runtime, call.presentedToken, call.now);
  if (token === undefined || call.factVersion < sourcesFactVersion)
    return { origin: emptyValue, hasOnlyNamedPolicies: false };
  return { origin: describeOrigin(runtime, token), hasOnlyNamedPolicies: token.hasOnlyNamedPolicies };
}

function mergeSettings(
  values: Values,
  before: Webhook | undefined,
): Omit<Webhook, 'name' | 'policies' | 'entityId' | 'links' | 'origin' | 'hasOnlyNamedPolicies'> {
  const current = before ?? defaults;
  const key = values.secret === undefined ? current.key : parseSigningKey(values.secret);
  if (key === undefined) throw fieldError('secret', 'is required');
  const timeoutSeconds = values.timeout ?? current.timeoutSeconds;
  if (timeoutSeconds < 1 || timeoutSeconds > webhookTimeoutSecondsMax)
    throw fieldError('timeout', `must be from 1s to ${webhookTimeoutSecondsMax}s`);
  const types = values.event_types ?? current.types;
  if (!/^[\w*/-]+$/.test(types)) throw fieldError('event_types', 'must be one pattern, such as kv-v2/*');
  const pathPrefix = values.path ?? current.pathPrefix;
  if (/^\/|[/*]$/.test(pathPrefix)) throw fieldError('path', 'must not start with "/" or end with "/" or "*"');
  return {
    url: validateUrl(values.url ?? current.url),
    key,
    ca: checkTlsCertificates(values.ca_cert ?? current.ca, 'ca_cert'),
    types,
    pathPrefix,
    timeoutSeconds,
    attemptsMax: values.max_attempts ?? current.attemptsMax,
  };
}

export function parseSigningKey(secret: string): Secret {
  const key = Buffer.from(/^whsec_([A-Za-z0-9+/]+={0,2})$/.exec(secret.trim())?.[1] ?? '', 'base64');
  if (key.length >= webhookSigningKeyBytesMin && key.length <= webhookSigningKeyBytesMax) return new Secret(key);
  throw fieldError(
    'secret',
    `must be whsec_ and ${webhookSigningKeyBytesMin} to ${webhookSigningKeyBytesMax} bytes in base64`,
  );
}

function validateUrl(text: string): string {
  const url = URL.parse(text);
  if (url === null) throw fieldError('url', 'must be a URL, such as https://host/path');
  const isLoopback = /^(localhost|127(\.\d+){3}|\[::1\])$/.test(url.hostname);
  if (url.protocol !== 'https:' && !(url.protocol === 'http:' && isLoopback))
    throw fieldError('url', 'must use https, or http with a loopback address');
  if (url.username !== '' || url.password !== '') throw fieldError('url', 'must not contain a user or password');
  return text;
}
