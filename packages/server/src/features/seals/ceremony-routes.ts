import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { parseFields } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { readPgpKeys } from '@lockstep/seal/pgp-keys';
import { shamirSealType } from '@lockstep/seal/seal-configuration';
import type { ApiResponse, ApiRequest } from '../../request/api-request.ts';
import { generateRootRequestsPerMinute } from '../../limits.ts';
import { runCeremonyStepOnLeader } from './ceremony-rpc.ts';
import type { KeyCeremonyStep } from './ceremonies.ts';
import { generateRootFields, rekeyFields, keyShareFields } from '../../request/describe/seal-fields.ts';
import { requireCapability } from '../../request/require-capability.ts';
import type { SealManagementDependencies } from './seal-context.ts';

type Route = (node: SealManagementDependencies, request: ApiRequest) => Promise<ApiResponse>;
type StepParser = (request: ApiRequest) => KeyCeremonyStep | Promise<KeyCeremonyStep>;
type Capability = 'read' | 'update' | 'delete';
type ResponseFormatter = (request: ApiRequest, body: JsonObject) => ApiResponse;

const flat: ResponseFormatter = (_, body) => ({ kind: 'flat', status: 200, body });
const enveloped: ResponseFormatter = (request, data) => ({
  kind: 'reply',
  requestId: request.requestId,
  reply: { data },
});

/**
 * Vault's rekey and generate-root routes. Rekeying unseal keys and rekeying recovery keys replace the same set of
 * shares.
 */
export const keyCeremonyRoutes: { readonly [operationAndPath: string]: Route } = {
  ...rekeyRoutes('sys/rekey', () => undefined),
  ...rekeyRoutes('sys/rekey-recovery-key', requireRecoveryKeys),
  // OpenBao's alternative paths for rekey. Their responses wrap the fields in `data`.
  ...rekeyRoutes('sys/rotate/root', () => undefined, enveloped),
  ...rekeyRoutes('sys/rotate/recovery', requireRecoveryKeys, enveloped),
  'read sys/generate-root/attempt': generateRootRoute('read', generationRead, (node) =>
    runStep(node, generationRead()),
  ),
  'write sys/generate-root/attempt': generateRootRoute(
    'update',
    parseGenerationStart,
    unauthenticatedRoute(parseGenerationStart),
  ),
  'write sys/generate-root/update': generateRootRoute(
    'update',
    parseGenerationUpdate,
    unauthenticatedRoute(parseGenerationUpdate),
  ),
  'delete sys/generate-root/attempt': generateRootRoute('delete', generationCancel, cancelUnauthenticated),
  // OpenBao's aliases for generate-root, which always require an authorized token.
  'read sys/generate-root-token/attempt': authenticatedRoute('read', generationRead, enveloped),
  'write sys/generate-root-token/attempt': authenticatedRoute('update', parseGenerationStart, enveloped),
  'delete sys/generate-root-token/attempt': authenticatedRoute('delete', generationCancel, enveloped),
  'write sys/generate-root-token/update': authenticatedRoute('update', parseGenerationUpdate, enveloped),
};

function rekeyRoutes(
  prefix: string,
  check: (node: SealManagementDependencies) => void,
  format: ResponseFormatter = flat,
): { readonly [operationAndPath: string]: Route } {
  const route = (capability: Capability, step: StepParser): Route =>
    authenticatedRoute(capability, step, format, check);
  return {
    [`read ${prefix}/init`]: route('read', () => ({ of: 'rekey', step: 'read' })),
    [`write ${prefix}/init`]: route('update', parseRekeyStart),
    [`delete ${prefix}/init`]: route('delete', () => ({ of: 'rekey', step: 'cancel' })),
    [`write ${prefix}/update`]: route('update', (request) => ({ of: 'rekey', step: 'update', ...parseShare(request) })),
    [`read ${prefix}/verify`]: route('read', () => ({ of: 'rekey', step: 'read-verification' })),
    [`write ${prefix}/verify`]: route('update', (request) => ({ of: 'rekey', step: 'verify', ...parseShare(request) })),
    [`delete ${prefix}/verify`]: route('delete', () => ({ of: 'rekey', step: 'restart-verification' })),
  };
}

/** Builds a route that requires the given capability, plus `sudo` unless it is a read. */
function authenticatedRoute(
  capability: Capability,
  step: StepParser,
  format: ResponseFormatter,
  check: (node: SealManagementDependencies) => void = () => undefined,
): Route {
  return async (node, request) => {
    await requireCapability(node, request, capability === 'read' ? ['read'] : [capability, 'sudo']);
    check(node);
    const body = await runCeremonyStepOnLeader(node.consensus, await step(request));
    return Object.keys(body).length === 0
      ? { kind: 'reply', requestId: request.requestId, reply: {} }
      : format(request, body);
  };
}

/**
 * Builds a generate-root route. The route requires a token, unless the listener is configured to allow unauthenticated
 * generate-root.
 */
function generateRootRoute(capability: Capability, step: StepParser, unauthenticated: Route): Route {
  const authenticated = authenticatedRoute(capability, step, flat);
  return async (node, request) => {
    if (node.config[request.transport].allowsUnauthenticatedGenerateRoot === true)
      return await unauthenticated(node, request);
    if (request.token !== undefined) return await authenticated(node, request);
    throw new LockstepError(
      'denied',
      'missing client token; if no token is left, restart a node with http.disable_unauthed_generate_root_endpoints set to false, or run lockstep break-glass if the cluster has no key shares',
    );
  };
}

/** A client without a token can cancel an attempt only until the first share is submitted. */
async function cancelUnauthenticated(node: SealManagementDependencies, request: ApiRequest): Promise<ApiResponse> {
  const mayEndAny = request.token !== undefined;
  if (mayEndAny) await requireCapability(node, request, ['delete', 'sudo']);
  else await rateLimitAndAudit(node, request);
  await runCeremonyStepOnLeader(node.consensus, { of: 'generate-root', step: 'cancel', mayEndAny });
  return { kind: 'reply', requestId: request.requestId, reply: {} };
}

/**
 * Builds a route that needs no token, because the key shares authorize it. The request and response are audited as
 * usual.
 */
function unauthenticatedRoute(step: StepParser): Route {
  return async (node, request) => {
    await rateLimitAndAudit(node, request);
    return await runStep(node, await step(request));
  };
}

async function rateLimitAndAudit({ host }: SealManagementDependencies, request: ApiRequest): Promise<void> {
  host.rateLimits.count(
    { name: '', milliRate: generateRootRequestsPerMinute * 1_000, intervalSeconds: 60, blockSeconds: 0 },
    request,
  );
  await host.audit.beginLocal(request, undefined);
}

async function runStep(node: SealManagementDependencies, step: KeyCeremonyStep): Promise<ApiResponse> {
  if (!node.sealController.isInitialized)
    throw new LockstepError('not-initialized', 'the cluster is not initialized yet: run lockstep init first');
  if (node.sealController.isSealed) throw new LockstepError('sealed', 'Vault is sealed');
  return { kind: 'flat', status: 200, body: await runCeremonyStepOnLeader(node.consensus, step) };
}

async function parseRekeyStart(request: ApiRequest): Promise<KeyCeremonyStep> {
  const { values } = parseFields(rekeyFields, request.data);
  const pgpKeys = await readPgpKeys('pgp_keys', values.pgp_keys ?? []);
  if (values.backup && pgpKeys.length === 0)
    throw fieldError('backup', 'needs pgp_keys: only encrypted shares can be backed up');
  return {
    of: 'rekey',
    step: 'start',
    shares: values.secret_shares ?? 5,
    threshold: values.secret_threshold ?? 3,
    requiresVerification: values.require_verification,
    pgpKeys,
    backsUp: values.backup,
  };
}

async function parseGenerationStart(request: ApiRequest): Promise<KeyCeremonyStep> {
  const { pgp_key: input, otp } = parseFields(generateRootFields, request.data).values;
  if (otp !== '') throw fieldError('otp', 'is not accepted: the server generates it and returns it in the response');
  const [pgpKey] = await readPgpKeys('pgp_key', input === '' ? [] : [input]);
  return { of: 'generate-root', step: 'start', pgpKey };
}

function generationRead(): KeyCeremonyStep {
  return { of: 'generate-root', step: 'read' };
}

function generationCancel(): KeyCeremonyStep {
  return { of: 'generate-root', step: 'cancel', mayEndAny: true };
}

function parseGenerationUpdate(request: ApiRequest): KeyCeremonyStep {
  return { of: 'generate-root', step: 'update', ...parseShare(request) };
}

function parseShare(request: ApiRequest): { readonly key: string; readonly nonce: string } {
  const { values } = parseFields(keyShareFields, request.data);
  return { key: values.key, nonce: values.nonce };
}

function requireRecoveryKeys({ sealController }: SealManagementDependencies): void {
  const hasAutoSeal = sealController.configuration?.seals.some(({ kind }) => kind !== shamirSealType) === true;
  if (!hasAutoSeal) throw new LockstepError('failed-precondition', 'recovery rekeying not supported');
}
