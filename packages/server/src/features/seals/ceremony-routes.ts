import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { parseFields } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { readPgpKeys } from '@lockstep/seal/pgp-keys';
import { shamirKind } from '@lockstep/seal/seal-configuration';
import type { DoorReply, DoorRequest } from '../../request/door.ts';
import { openStepsPerMinute } from '../../limits.ts';
import { askLeader } from './ask-leader.ts';
import type { CeremonyStep } from './ceremonies.ts';
import { generationFields, rekeyFields, shareFields } from '../../request/describe/seal-fields.ts';
import { requireCapability } from '../../request/require-capability.ts';
import type { SealContext } from './seal-context.ts';

type Route = (node: SealContext, request: DoorRequest) => Promise<DoorReply>;
type StepOf = (request: DoorRequest) => CeremonyStep | Promise<CeremonyStep>;
type Capability = 'read' | 'update' | 'delete';
type Answering = (request: DoorRequest, body: JsonObject) => DoorReply;

const flat: Answering = (_, body) => ({ kind: 'flat', status: 200, body });
const enveloped: Answering = (request, data) => ({ kind: 'reply', requestId: request.requestId, reply: { data } });

/**
 * Vault's rekey and generate-root routes. Rekeying unseal keys and rekeying recovery keys replace the same set of
 * shares.
 */
export const ceremonyRoutes: { readonly [operationAndPath: string]: Route } = {
  ...rekeyRoutes('sys/rekey', () => undefined),
  ...rekeyRoutes('sys/rekey-recovery-key', requireRecoveryKeys),
  // OpenBao's aliases for rekey, which use the response envelope.
  ...rekeyRoutes('sys/rotate/root', () => undefined, enveloped),
  ...rekeyRoutes('sys/rotate/recovery', requireRecoveryKeys, enveloped),
  'read sys/generate-root/attempt': breakGlass('read', generationRead, (node) => told(node, generationRead())),
  'write sys/generate-root/attempt': breakGlass('update', generationStart, publicly(generationStart)),
  'write sys/generate-root/update': breakGlass('update', generationUpdate, publicly(generationUpdate)),
  'delete sys/generate-root/attempt': breakGlass('delete', generationCancel, cancelPublicly),
  // OpenBao's aliases for generate-root, which always require an authorized token.
  'read sys/generate-root-token/attempt': allowed('read', generationRead, enveloped),
  'write sys/generate-root-token/attempt': allowed('update', generationStart, enveloped),
  'delete sys/generate-root-token/attempt': allowed('delete', generationCancel, enveloped),
  'write sys/generate-root-token/update': allowed('update', generationUpdate, enveloped),
};

function rekeyRoutes(
  at: string,
  check: (node: SealContext) => void,
  answering: Answering = flat,
): { readonly [operationAndPath: string]: Route } {
  const by = (capability: Capability, step: StepOf): Route => allowed(capability, step, answering, check);
  return {
    [`read ${at}/init`]: by('read', () => ({ of: 'rekey', step: 'read' })),
    [`write ${at}/init`]: by('update', rekeyStart),
    [`delete ${at}/init`]: by('delete', () => ({ of: 'rekey', step: 'cancel' })),
    [`write ${at}/update`]: by('update', (request) => ({ of: 'rekey', step: 'update', ...givenShare(request) })),
    [`read ${at}/verify`]: by('read', () => ({ of: 'rekey', step: 'read-verification' })),
    [`write ${at}/verify`]: by('update', (request) => ({ of: 'rekey', step: 'verify', ...givenShare(request) })),
    [`delete ${at}/verify`]: by('delete', () => ({ of: 'rekey', step: 'restart-verification' })),
  };
}

/** Builds a route that requires the given capability, plus `sudo` unless it is a read. */
function allowed(
  capability: Capability,
  step: StepOf,
  answering: Answering,
  check: (node: SealContext) => void = () => undefined,
): Route {
  return async (node, request) => {
    await requireCapability(node, request, capability === 'read' ? ['read'] : [capability, 'sudo']);
    check(node);
    const body = await askLeader(node.consensus, await step(request));
    return Object.keys(body).length === 0
      ? { kind: 'reply', requestId: request.requestId, reply: {} }
      : answering(request, body);
  };
}

/** Serves `unauthenticated` on a listener that enables it. Everywhere else, the step requires a token. */
function breakGlass(capability: Capability, step: StepOf, unauthenticated: Route): Route {
  const authenticated = allowed(capability, step, flat);
  return async (node, request) => {
    if (node.config[request.door].allowsUnauthenticatedGenerateRoot === true)
      return await unauthenticated(node, request);
    if (request.token !== undefined) return await authenticated(node, request);
    throw new LockstepError(
      'denied',
      'missing client token; if no token is left, restart a node with http.disable_unauthed_generate_root_endpoints set to false',
    );
  };
}

/** A client without a token can cancel an attempt only until the first share is submitted. */
async function cancelPublicly(node: SealContext, request: DoorRequest): Promise<DoorReply> {
  const mayEndAny = request.token !== undefined;
  if (mayEndAny) await requireCapability(node, request, ['delete', 'sudo']);
  else await beginOpen(node, request);
  await askLeader(node.consensus, { of: 'generate-root', step: 'cancel', mayEndAny });
  return { kind: 'reply', requestId: request.requestId, reply: {} };
}

/**
 * Builds a route that needs no token, because the key shares authorize it. The request and response are audited as
 * usual.
 */
function publicly(step: StepOf): Route {
  return async (node, request) => {
    await beginOpen(node, request);
    return await told(node, await step(request));
  };
}

async function beginOpen({ host }: SealContext, request: DoorRequest): Promise<void> {
  host.rateLimits.count(
    { name: '', milliRate: openStepsPerMinute * 1_000, intervalSeconds: 60, blockSeconds: 0 },
    request,
  );
  await host.audit.beginLocal(request, undefined);
}

async function told(node: SealContext, step: CeremonyStep): Promise<DoorReply> {
  if (!node.keeper.isInitialized)
    throw new LockstepError('not-initialized', 'the cluster is not initialized yet: run lockstep init first');
  if (node.keeper.isSealed) throw new LockstepError('sealed', 'Vault is sealed');
  return { kind: 'flat', status: 200, body: await askLeader(node.consensus, step) };
}

async function rekeyStart(request: DoorRequest): Promise<CeremonyStep> {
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

async function generationStart(request: DoorRequest): Promise<CeremonyStep> {
  const { pgp_key: given, otp } = parseFields(generationFields, request.data).values;
  if (otp !== '') throw fieldError('otp', 'is not accepted: the server generates it and returns it in the response');
  const [pgpKey] = await readPgpKeys('pgp_key', given === '' ? [] : [given]);
  return { of: 'generate-root', step: 'start', pgpKey };
}

function generationRead(): CeremonyStep {
  return { of: 'generate-root', step: 'read' };
}

function generationCancel(): CeremonyStep {
  return { of: 'generate-root', step: 'cancel', mayEndAny: true };
}

function generationUpdate(request: DoorRequest): CeremonyStep {
  return { of: 'generate-root', step: 'update', ...givenShare(request) };
}

function givenShare(request: DoorRequest): { readonly key: string; readonly nonce: string } {
  const { values } = parseFields(shareFields, request.data);
  return { key: values.key, nonce: values.nonce };
}

function requireRecoveryKeys({ keeper }: SealContext): void {
  const hasAutoSeal = keeper.configuration?.seals.some(({ kind }) => kind !== shamirKind) === true;
  if (!hasAutoSeal) throw new LockstepError('failed-precondition', 'recovery rekeying not supported');
}
