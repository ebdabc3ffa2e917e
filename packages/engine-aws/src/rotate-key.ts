// Rotates the access key of the mount or of a static role. IAM generates the secret, and allows two keys for each user.
// Each step is committed before the next begins, and a timer resumes the rotation after a crash:
//
// 1. List the user's keys, and record them with a new attempt. From then on, no earlier attempt can store a key.
// 2. Delete what earlier attempts have left, create a key, and store it.
// 3. Wait until AWS accepts the new key, and make it the current one.
// 4. Delete the old key. After a scheduled rotation, a static role keeps it until step 2 of the next one, as in Vault.
import { findAwsErrorCode } from '@lockstep/aws-api/errors';
import { setTimeout } from 'node:timers/promises';
import type { IamClient } from '@lockstep/aws-api/sdk';
import { type Call, createRouteFactory, type Decision, type Route } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { generateAlphanumeric } from '@lockstep/contract/generate-alphanumeric';
import { awaitsTakeOver } from '@lockstep/contract/take-over';
import { ignoreMissing, withAwsErrors } from './aws-errors.ts';
import { openIam, openSts, parseAccessKey, parseToken } from './clients.ts';
import type { AccessKey, AwssecretsFact, RootConfig, Rotation, StaticRole, UserKeys } from './facts.generated.ts';
import { signatureLifetimeMs } from './limits.ts';
import { findStaticRole, getRootConfig } from './records.ts';

/** The number of access keys that IAM allows for one user. */
const keysPerUserMax = 2;
/** How often a new key is tried, and at which interval. IAM takes about ten seconds to accept one. */
const keyVerification = { attemptsMax: 20, intervalMs: 1_000 } as const;

const route = createRouteFactory<AwssecretsFact>();

export const rotateRootRoute: Route<AwssecretsFact> = route.reviewed({
  operation: 'write',
  path: 'config/rotate-root',
  summary: "Rotate the mount's access key",
  fields: {},
  handle: rotateRootKey,
});

type Step = Decision<AwssecretsFact>;

export interface RotationRequest {
  /** Empty for the mount's own key. */
  readonly staticRole: string;
  readonly deletesOldKeys: boolean;
}

/** The state that a step has read. Its facts are recorded only if that is unchanged. */
interface Subject extends RotationRequest {
  readonly config: RootConfig;
  readonly role: StaticRole | undefined;
  readonly keys: UserKeys;
}

/** An effect that rotates a key, or finishes an interrupted rotation. The reply has the new key's ID. */
export function rotateKey(call: Call, request: RotationRequest): Promise<Step> {
  return runStep(call, request, async (subject) => {
    const { rotation } = subject.keys;
    if (rotation?.isActivated === true) return await deleteOldKeys(call, subject);
    if (rotation?.next === undefined || rotation.endpoints !== formatEndpoints(subject.config))
      return await startAttempt(call, subject);
    // After a promotion, a key that the standby lacks would count as lost, and be deleted while clients use it.
    await call.cluster.requireStandby();
    const isOld = call.now > rotation.startedMs + signatureLifetimeMs;
    if (await verifyKey(call, subject, rotation.next, isOld ? 1 : keyVerification.attemptsMax))
      return activateKey(call, subject, rotation);
    // Someone has deleted the key.
    if (isOld) return await startAttempt(call, subject);
    throw new LockstepError('unavailable', 'AWS does not accept the new key yet; the rotation will be retried');
  });
}

/** An effect that replaces a static role's current key, and deletes the user's other keys. */
export function replaceStaticKey(call: Call, staticRole: string): Promise<Step> {
  const request = { staticRole, deletesOldKeys: true };
  if (findStaticRole(call.state, staticRole)?.keys.rotation?.isActivated !== true) return rotateKey(call, request);
  // The key of this unfinished rotation has been served, so it may be the one that has leaked.
  return runStep(call, request, async (subject) => ({
    ...(await deleteOldKeys(call, subject)),
    effect: (during) => rotateKey(during, request),
  }));
}

/** Throws while the mount is a copy whose keys the source Vault rotates. */
export function requireTakenOver(call: Call): void {
  if (awaitsTakeOver(call.mount.options))
    throw new LockstepError(
      'failed-precondition',
      "the source Vault still manages this mount's keys; finish the import first",
    );
}

async function runStep(call: Call, request: RotationRequest, run: (subject: Subject) => Promise<Step>): Promise<Step> {
  const { staticRole, deletesOldKeys } = request;
  const config = getRootConfig(call.state);
  const role = staticRole === '' ? undefined : findStaticRole(call.state, staticRole);
  if (staticRole !== '' && role === undefined)
    throw new LockstepError('failed-precondition', `the static role "${staticRole}" was deleted during its rotation`);
  const { keys } = role ?? config;
  requireTakenOver(call);
  if (role === undefined && keys.current === undefined)
    throw new LockstepError('failed-precondition', 'config/root has no access_key and secret_key to rotate');
  const action = role === undefined ? 'rotate the key of config/root' : `rotate the key of "${role.username}"`;
  return await withAwsErrors(action, () => run({ staticRole, deletesOldKeys, config, role, keys }));
}

async function startAttempt(call: Call, subject: Subject): Promise<Step> {
  const { config, role, keys, staticRole } = subject;
  const iam = await openIam(call, config);
  const { User: user } = await iam.getUser({ UserName: role?.username });
  if (role !== undefined && user?.UserId !== role.userId)
    throw new LockstepError(
      'failed-precondition',
      `the IAM user "${role.username}" was replaced; create the role again`,
    );
  const UserName = user?.UserName;
  const existing = await listKeys(iam, UserName);
  if (role !== undefined) requireOtherUser(config, existing);
  const discardedIds = selectDiscardedKeys(subject, existing);
  // IAM's list can lack a key that is new, but already works.
  const ids = new Set([...existing.map(({ id }) => id), ...(keys.current === undefined ? [] : [keys.current.id])]);
  const rotation: Rotation = {
    attempt: generateAlphanumeric(call.random),
    startedMs: call.now,
    // A lost key must still count as lost if this attempt ends before it has deleted it.
    knownKeyIds: [...ids].filter((id) => !discardedIds.includes(id)),
    next: undefined,
    deletesOldKeys: subject.deletesOldKeys || keys.rotation?.deletesOldKeys === true,
    isActivated: false,
    endpoints: formatEndpoints(config),
  };
  return {
    facts: [{ type: 'keysChanged', staticRole, keys: { ...keys, rotation } }],
    reply: {},
    effect: (during) =>
      runStep(during, subject, (next) =>
        createKey(during, next, { iam, UserName, discardedIds, attempt: rotation.attempt }),
      ),
  };
}

interface ListedKey {
  readonly id: string;
  readonly createdMs: number;
}

/** Lists a user's keys, oldest first. */
export async function listKeys(iam: IamClient, UserName: string | undefined): Promise<readonly ListedKey[]> {
  const { AccessKeyMetadata: keys = [] } = await iam.listAccessKeys({ UserName });
  if (keys.length > keysPerUserMax)
    throw new LockstepError('failed-precondition', `the IAM user has more than ${keysPerUserMax} access keys`);
  return keys
    .map(({ AccessKeyId, CreateDate }) => ({ id: parseToken(AccessKeyId), createdMs: CreateDate?.getTime() ?? 0 }))
    .toSorted((one, other) => one.createdMs - other.createdMs);
}

/** Throws if a static role's user has the mount's own key, which its rotation would delete. */
export function requireOtherUser(config: RootConfig, keys: readonly ListedKey[]): void {
  if (keys.some(({ id }) => id === config.keys?.current?.id))
    throw new LockstepError(
      'failed-precondition',
      'the IAM user has the key of config/root; use config/rotate-root for it',
    );
}

/** Selects the keys of interrupted attempts, or else the one that makes room for a new key. */
function selectDiscardedKeys({ role, keys }: Subject, existing: readonly ListedKey[]): readonly string[] {
  const { current, rotation } = keys;
  const others = existing.filter(({ id }) => id !== current?.id);
  const isLost = ({ id, createdMs }: ListedKey): boolean =>
    rotation !== undefined &&
    !rotation.knownKeyIds.includes(id) &&
    createdMs <= rotation.startedMs + signatureLifetimeMs;
  const lost = others.filter(isLost).map(({ id }) => id);
  if (existing.length - lost.length < keysPerUserMax) return lost;
  const oldest = others.slice(0, 1).map(({ id }) => id);
  if (role !== undefined) return oldest;
  throw new LockstepError(
    'failed-precondition',
    `the IAM user of config/root has a second key, ${oldest.join()}, and IAM allows no third; delete that key first`,
  );
}

interface Attempt {
  readonly iam: IamClient;
  readonly UserName: string | undefined;
  readonly discardedIds: readonly string[];
  readonly attempt: string;
}

async function createKey(
  call: Call,
  subject: Subject,
  { iam, UserName, discardedIds, attempt }: Attempt,
): Promise<Step> {
  const { config, staticRole } = subject;
  if (subject.keys.rotation?.attempt !== attempt) throw createSupersededError();
  for (const AccessKeyId of discardedIds) await ignoreMissing(iam.deleteAccessKey({ UserName, AccessKeyId }));
  // A retry by the SDK could leave a key that no later attempt deletes.
  const once = await openIam(call, { ...config, attemptsMax: 1 });
  let key: AccessKey;
  try {
    key = parseAccessKey((await withAwsErrors('create a key', () => once.createAccessKey({ UserName }))).AccessKey);
  } catch (error) {
    if (!(error instanceof LockstepError) || error.code !== 'failed-precondition') throw error;
    // No key was created. End the attempt, so that a key that an operator creates instead does not count as lost.
    const keys = { ...subject.keys, rotation: undefined };
    return { facts: [{ type: 'keysChanged', staticRole, keys }], refusal: error, reply: {} };
  }
  const proceed = async (during: Call): Promise<Step> => {
    const keys = staticRole === '' ? getRootConfig(during.state).keys : findStaticRole(during.state, staticRole)?.keys;
    if ([keys?.rotation?.next?.id, keys?.current?.id].includes(key.id)) return await rotateKey(during, subject);
    await withAwsErrors('delete an unused key', () =>
      ignoreMissing(iam.deleteAccessKey({ UserName, AccessKeyId: key.id })),
    );
    throw createSupersededError();
  };
  return {
    facts: [{ type: 'keyCreated', staticRole, attempt, key }],
    ignoresConflicts: 'apply ignores the key of a superseded attempt',
    reply: {},
    effect: proceed,
  };
}

/** Reports whether AWS accepts a key, after waiting for that. */
async function verifyKey(call: Call, { config, role }: Subject, key: AccessKey, attemptsMax: number): Promise<boolean> {
  // STS answers without any permission. But the mount needs its key at IAM, and a private IAM may have no STS.
  const usesIam = role === undefined || (config.iamEndpoint !== '' && config.stsEndpoint === '');
  for (let attempt = 1; ; attempt++) {
    try {
      if (usesIam) await (await openIam(call, config, key)).getUser({});
      else await (await openSts(call, config, key)).getCallerIdentity({});
      return true;
    } catch (error) {
      const code = findAwsErrorCode(error);
      if (code === 'AccessDenied') return true;
      if (code !== 'InvalidClientTokenId') throw error;
    }
    if (attempt === attemptsMax) return false;
    await setTimeout(keyVerification.intervalMs, undefined, { signal: call.signal });
  }
}

function activateKey(call: Call, subject: Subject, rotation: Rotation): Step {
  const { staticRole, keys } = subject;
  const deletesOldKeys = rotation.deletesOldKeys || subject.deletesOldKeys;
  const activated: UserKeys = {
    ...keys,
    current: rotation.next,
    previousId: keys.current?.id ?? '',
    rotatedMs: call.now,
    rotation: deletesOldKeys ? { ...rotation, next: undefined, isActivated: true, deletesOldKeys } : undefined,
  };
  const step = { facts: [{ type: 'keysChanged', staticRole, keys: activated }], reply: buildReply(activated) } as const;
  if (!deletesOldKeys) return step;
  return { ...step, effect: (during) => runStep(during, subject, (next) => deleteOldKeys(during, next)) };
}

async function deleteOldKeys(call: Call, { config, role, keys, staticRole }: Subject): Promise<Step> {
  // A concurrent request has finished the rotation.
  if (keys.rotation?.isActivated !== true) return { reply: buildReply(keys) };
  await call.cluster.requireStandby();
  const iam = await openIam(call, config);
  const UserName = role?.username ?? (await iam.getUser({})).User?.UserName;
  for (const AccessKeyId of keys.rotation.knownKeyIds)
    await ignoreMissing(iam.deleteAccessKey({ UserName, AccessKeyId }));
  const finished = { ...keys, previousId: '', rotation: undefined };
  return { facts: [{ type: 'keysChanged', staticRole, keys: finished }], reply: buildReply(keys) };
}

const buildReply = ({ current }: UserKeys): { readonly data: { readonly access_key: string } } => ({
  data: { access_key: current?.id ?? '' },
});

const formatEndpoints = ({ iamEndpoint, stsEndpoint }: RootConfig): string => `${iamEndpoint} ${stsEndpoint}`;

const createSupersededError = (): LockstepError =>
  new LockstepError(
    'failed-precondition',
    'another rotation or a change of the configuration has replaced this rotation',
  );

export function rotateRootKey(): Decision<AwssecretsFact> {
  return { reply: {}, effect: (call) => rotateKey(call, { staticRole: '', deletesOldKeys: true }) };
}
