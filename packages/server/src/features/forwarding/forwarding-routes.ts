import {
  type Call,
  type Decision,
  defineEngine,
  type Engine,
  type Route,
  routesOf,
  unchanged,
} from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { requireFactVersion } from '@lockstep/contract/fact-version';
import { booleanField, durationField, textField } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import type { ReadableState } from '@lockstep/contract/state';
import {
  type ForwardingFact,
  forwardingFacts,
  type OldVault,
} from '@lockstep/engine-system/forwarding/facts.generated';
import { journalKey } from '@lockstep/engine-system/forwarding/journal';
import {
  forwardedKey,
  heldPathOf,
  oldVaultKey,
  readForwarded,
  readOldVault,
} from '@lockstep/engine-system/forwarding/records';
import { checkTlsCertificates } from '@lockstep/x509/untrusted-key';
import { outsideCallsRefused } from '../../apply/outside-calls.ts';
import type { Host } from '../../request/host.ts';
import { askVault } from './ask-vault.ts';
import { journalRoutes, requireCaughtUp } from './journal.ts';
import {
  forwardedMountsMax,
  forwardTimeoutSeconds,
  forwardTimeoutSecondsMax,
  holdSeconds,
  holdSecondsMax,
} from './limits.ts';

const route = routesOf<ForwardingFact>();
const caLengthMax = 64 * 1024;
const tokenLengthMax = 512;

/** `sys/forwarding`: which Vault this cluster moves in from, and what is still there. */
export function forwardingRoutes(host: Pick<Host, 'mayCallOutside'>): Engine {
  return defineEngine<ForwardingFact>({
    kind: 'forwarding',
    description: 'what is still at the old Vault',
    facts: forwardingFacts,
    routes: [...vaultRoutes(host), ...mountRoutes(), ...journalRoutes()],
    due: endHold,
    // It takes nothing back outside, also after a restore.
    isSelfContained: true,
    apply: () => {
      throw new Error('what is forwarded is applied by its engine, not by its routes');
    },
  });
}

function vaultRoutes(host: Pick<Host, 'mayCallOutside'>): readonly Route<ForwardingFact>[] {
  return [
    route({
      operation: 'read',
      path: 'forwarding',
      summary: 'Which Vault this cluster moves in from, and the mounts that are still there',
      needsSudo: true,
      fields: {},
      handle: ({ state }) => {
        const vault = readOldVault(state);
        return { reply: vault === undefined ? {} : { data: replyOf(vault, readForwarded(state)) } };
      },
    }),
    route({
      operation: 'write',
      path: 'forwarding',
      summary: 'Name the Vault that this cluster moves in from; it is asked whether it is one',
      needsSudo: true,
      fields: {
        address: textField({ description: 'Such as https://vault.example.com:8200', required: true }),
        ca_cert: textField({ description: 'PEM: who signed its certificate', default: '', max: caLengthMax }),
        token: textField({
          description: 'Shown there for callers who logged in here; what it has stays unless given',
          max: tokenLengthMax,
        }),
        timeout: durationField({ description: 'How long it may take to answer', default: forwardTimeoutSeconds }),
        honour_tokens: booleanField({ description: 'Let in here whom it gave a token', default: true }),
      },
      handle: async (call, fields) => {
        if (!host.mayCallOutside()) throw outsideCallsRefused();
        const vault = {
          address: addressOf(fields.address),
          ca: checkTlsCertificates(fields.ca_cert, 'ca_cert'),
          token: fields.token ?? storedToken(call.state, addressOf(fields.address)),
          timeoutSeconds: timeoutOf(fields.timeout),
          isTrusted: fields.honour_tokens,
        };
        await requireVault(vault, call.signal);
        return {
          facts: [{ type: 'oldVaultConfigured', ...vault }],
          expects: [unchanged(call.state, oldVaultKey)],
          reply: {},
        };
      },
    }),
    route({
      operation: 'delete',
      path: 'forwarding',
      summary: 'Forget the old Vault: nothing is forwarded, and its tokens are strangers',
      needsSudo: true,
      fields: {},
      handle: () => ({ facts: [{ type: 'oldVaultRemoved' }], reply: {} }),
    }),
  ];
}

function mountRoutes(): readonly Route<ForwardingFact>[] {
  const path = textField({ description: 'Path of the mount, such as secret or auth/approle', required: true });
  return [
    route({
      operation: 'write',
      path: 'forwarding/mounts/:path*',
      summary: 'Have the old Vault answer for a mount, whatever is here under the same path',
      needsSudo: true,
      fields: {
        path,
        hold: booleanField({ description: 'Let writes wait, while it is moved', default: false }),
        hold_for: durationField({
          description: 'Until the old Vault goes on by itself, if the mount has not been moved by then',
          default: holdSeconds,
        }),
      },
      handle: (call, fields) => {
        requireNamed(call);
        const mount = mountPath(fields.path);
        if (fields.hold_for < 1 || fields.hold_for > holdSecondsMax)
          throw fieldError('hold_for', `must be from 1s to ${holdSecondsMax}s`);
        if (fields.hold) requireFactVersion(call, 3, 'holding the writes to a mount');
        const heldUntilMs = fields.hold ? call.now + fields.hold_for * 1000 : 0;
        if (readForwarded(call.state).filter((other) => other.path !== mount).length >= forwardedMountsMax)
          throw new LockstepError('invalid-input', `at most ${forwardedMountsMax} mounts are forwarded`);
        return {
          facts: [{ type: 'mountForwarded', path: mount, isHeld: fields.hold, heldUntilMs }],
          expects: [unchanged(call.state, forwardedKey), unchanged(call.state, oldVaultKey)],
          reply: fields.hold ? { data: { held_until: new Date(heldUntilMs).toISOString() } } : {},
        };
      },
    }),
    route({
      operation: 'delete',
      path: 'forwarding/mounts/:path*',
      summary: 'Answer for a mount here from now on',
      needsSudo: true,
      fields: {
        path,
        held_until: textField({
          description: 'As the answer to `hold` told: refused where writes have gone to the old Vault since',
        }),
        cursor: textField({ description: 'Of its journal: refused if a write was forwarded after it' }),
      },
      handle: ({ state }, fields) => {
        const mount = mountPath(fields.path);
        if (fields.held_until !== undefined) requireHeld(state, mount, fields.held_until);
        if (fields.cursor !== undefined) requireCaughtUp(state, mount, fields.cursor);
        return {
          facts: [{ type: 'mountMoved', path: mount }],
          expects: [
            unchanged(state, forwardedKey),
            ...(fields.cursor === undefined ? [] : [unchanged(state, journalKey(mount))]),
          ],
          reply: {},
        };
      },
    }),
  ];
}

/** The token can't be read back, so it must not follow the address to another server. */
function storedToken(state: ReadableState, address: string): string {
  const stored = readOldVault(state);
  if (stored === undefined || stored.token === '') return '';
  if (stored.address !== address) throw fieldError('token', 'must be given again when the address changes');
  return stored.token;
}

function requireHeld(state: ReadableState, path: string, until: string): void {
  const mount = readForwarded(state).find((one) => one.path === path);
  if (mount?.isHeld === true && mount.heldUntilMs === Date.parse(until)) return;
  throw new LockstepError('failed-precondition', `writes to ${path} wait no more: the old Vault has gone on`);
}

/** Who moved the mount has been too slow, or is gone: writes wait no longer, and the old Vault answers them as before. */
async function endHold({ state, now }: Call, dueKey: string): Promise<Decision<ForwardingFact>> {
  const path = heldPathOf(dueKey);
  const mount = readForwarded(state).find((one) => one.path === path);
  const isOver = mount?.isHeld === true && mount.heldUntilMs !== 0 && mount.heldUntilMs <= now;
  if (!isOver) return { reply: {} };
  return {
    facts: [{ type: 'mountForwarded', path: mount.path, isHeld: false, heldUntilMs: 0 }],
    expects: [unchanged(state, forwardedKey)],
    reply: {},
  };
}

function replyOf(vault: OldVault, mounts: ReturnType<typeof readForwarded>): JsonObject {
  return {
    address: vault.address,
    ca_cert: vault.ca,
    has_token: vault.token !== '',
    timeout: vault.timeoutSeconds,
    honour_tokens: vault.isTrusted,
    mounts: Object.fromEntries(mounts.map(({ path, isHeld }) => [path, { hold: isHeld }])),
  };
}

function requireNamed(call: Call): void {
  if (readOldVault(call.state) === undefined)
    throw new LockstepError('failed-precondition', 'no old Vault is named: write its address to sys/forwarding first');
}

/** No user, path or query: nothing of it is a secret, and all that is asked lies below it. */
function addressOf(given: string): string {
  const url = URL.parse(given);
  const isPlain = url !== null && /^https?:$/.test(url.protocol) && `${url.origin}/` === url.href;
  if (!isPlain) throw fieldError('address', 'must be like https://vault.example.com:8200');
  return url.origin;
}

function timeoutOf(seconds: number): number {
  if (seconds >= 1 && seconds <= forwardTimeoutSecondsMax) return seconds;
  throw fieldError('timeout', `must be from 1s to ${forwardTimeoutSecondsMax}s`);
}

/** What a token, a policy or a node answers by itself is no mount that could be elsewhere. */
function mountPath(given: string): string {
  const path = `${given.replace(/^\/+|\/+$/g, '')}/`;
  if (path === '/' || /^(?:sys|cubbyhole|identity|auth\/token)\/|^auth\/$/.test(path))
    throw fieldError('path', 'must be that of an engine or a login method, and none that every server has');
  return path;
}

/** It is asked for its seal, which it tells everybody, and for the token where there is one. */
async function requireVault(vault: OldVault, signal: AbortSignal): Promise<void> {
  const status = await askVault(vault, 'sys/seal-status', {}, signal);
  const body: unknown = await status.json().catch(() => undefined);
  if (status.status !== 200 || typeof body !== 'object' || body === null || !('sealed' in body))
    throw fieldError('address', 'must be that of a Vault: it does not answer as one');
  if (vault.token === '') return;
  const headers = { 'x-vault-token': vault.token };
  const { status: known } = await askVault(vault, 'auth/token/lookup-self', { headers }, signal);
  if (known !== 200) throw fieldError('token', 'must be one that the old Vault knows');
}
