// 0.1.0-rc.1 suspended services, and kept an administrator's edits of derived objects. This version does neither, so it
// refuses a snapshot that relies on them. See "Move from 0.1.0-rc.1" in docs/operations/upgrade.md.
import { hash, randomBytes } from 'node:crypto';
import { aliasCodec } from '@lockstep/auth/identity/facts.generated';
import { isBlocked } from '@lockstep/auth/token/containment/blocks';
import { assert, LockstepError } from '@lockstep/contract/errors';
import { getMountNamespace, MountId, NamespaceId, qualifyMountId } from '@lockstep/contract/ids';
import type { JsonObject } from '@lockstep/contract/json';
import { MemoryState } from '@lockstep/contract/memory-state';
import { linkCodec } from '@lockstep/contract/provenance.generated';
import type { ReadableState } from '@lockstep/contract/state';
import { tryEngine } from '@lockstep/contract/try-engine';
import * as wire from '@lockstep/contract/wire';
import { mapYielding } from '@lockstep/contract/work-budget';
import { readMountTable } from '@lockstep/engine-system/mount-table';
import { policyStorageKey } from '@lockstep/policy/keys';
import { readPolicy } from '@lockstep/policy/read-policy';
import { decodeStoredPolicy } from '@lockstep/policy/stored-policy';
import type { Barrier } from '@lockstep/seal/barrier';
import { listEditedFields } from '@lockstep/service/derived-object';
import { clusterMounts } from '@lockstep/storage/mounts';
import { SnapshotParser } from '@lockstep/storage/snapshot-file';
import { decryptStateValue } from '@lockstep/storage/stored-value';
import { findEngine } from '../../../../apply/mount-engines.ts';
import { listIdentityPolicies, readIdentity } from '../../../../request/authenticate.ts';
import { isWithinOwnerRecord } from '../../../../request/services/owner-records.ts';
import { findScope, isNamespaceLive, type Scope } from '../../../../request/scope.ts';
import { namedProblemsMax } from './limits.ts';

/** The fields that the check reads, as 0.1.0-rc.1 stored them. */
const referenceCodec = wire.message({ mount: wire.text(1), path: wire.text(2), baselineJson: wire.text(3) });
const hostGroupCodec = wire.message({ derived: wire.repeatedEmbed(3, referenceCodec) });
const serviceCodec = wire.message({
  definitionJson: wire.text(2),
  derived: wire.repeatedEmbed(7, referenceCodec),
  loginMount: wire.text(9),
  placeLinks: wire.repeatedEmbed(16, linkCodec),
});

/** The records that the check reads, as `MOUNT/KEY`. */
const neededKeys: readonly RegExp[] = [
  /^service\/(service|group|edits|owner|owner-by-group)\//,
  /^identity\/(alias|entity|group|group-name|in|members)\//,
  /^(token\/(has-blocks|blocked\/)|sys\/mounts$|namespace\/id\/|policy\/acl\/)/,
  /^[^/]+\/role\/(service|hosts)-[^/]+$/,
];

/** The limits of a host group's role, which its baseline omits. */
const unsetLimits: JsonObject = {
  secret_id_bound_cidrs: [],
  secret_id_num_uses: 0,
  secret_id_ttl: 0,
  token_bound_cidrs: [],
  token_explicit_max_ttl: 0,
  token_max_ttl: 0,
  token_no_default_policy: false,
  token_num_uses: 0,
  token_strictly_bind_ip: false,
  token_ttl: 0,
};

/** Reads a decrypted snapshot of 0.1.0-rc.1 in chunks, and then checks its services. */
export class Rc1SnapshotCheck {
  readonly #parser = new SnapshotParser();
  readonly #mounts = new Map<MountId, MemoryState>();
  readonly #serviceEntityIds = new Set<string>();
  /** The IDs of the entities that have a service's alias, by `NAMESPACE/SERVICE`. */
  readonly #entityIdsByService = new Map<string, readonly string[]>();
  readonly #serviceRecords: { readonly mount: MountId; readonly key: string; readonly value: Uint8Array }[] = [];

  readonly state = (mount: MountId): ReadableState => (this.#mounts.get(mount) ?? new MemoryState()).readable;

  /** @param barrier - Unsealed with the snapshot's keys. */
  push(chunk: Uint8Array, barrier: Barrier): void {
    const sealer = barrier.values();
    if (sealer === undefined) throw new LockstepError('sealed', 'Vault is sealed');
    for (const record of this.#parser.push(chunk)) {
      const [fullKey = '', namespace = '', localId = '', key = ''] =
        /^s\/([^/]+)\/([^/]+)\/(.+)$/s.exec(record.key.toString()) ?? [];
      if (!neededKeys.some((pattern) => pattern.test(`${localId}/${key}`))) continue;
      const mount = qualifyMountId(NamespaceId(namespace), localId);
      const { value, version } = decryptStateValue(sealer, fullKey, record.value);
      if (localId === 'identity' && !this.#selectIdentityRecord(namespace, key, value)) continue;
      const state = this.#mounts.get(mount) ?? new MemoryState();
      state.transact(version, (writable) => writable.put(key, value));
      this.#mounts.set(mount, state);
      if (localId === 'service') this.#serviceRecords.push({ mount, key, value });
    }
  }

  /** @throws {LockstepError} `failed-precondition`, which names the suspended services and the edited objects. */
  async finish(): Promise<void> {
    const found = await mapYielding(this.#serviceRecords, async ({ mount, key, value }) => {
      const scope = findScope(this, getMountNamespace(mount));
      if (scope === undefined || !isNamespaceLive(this, scope.id)) return [];
      return (await this.#listProblems(scope, key, value)).map((problem) => scope.path + problem);
    });
    const problems = found.flat().sort();
    if (problems.length === 0) return;
    const more = problems.length > namedProblemsMax ? `; and ${problems.length - namedProblemsMax} more` : '';
    throw new LockstepError(
      'failed-precondition',
      'this version cannot keep these restrictions in a snapshot of 0.1.0-rc.1: ' +
        `${problems.slice(0, namedProblemsMax).join('; ')}${more}. Nothing was changed. ` +
        'With 0.1.0-rc.1, delete or confirm each suspended service, undo each edit, and save another snapshot; ' +
        'see "Move from 0.1.0-rc.1" in docs/operations/upgrade.md',
    );
  }

  /** Selects only the aliases and entities of services, because there can be millions of others. Aliases sort first. */
  #selectIdentityRecord(namespace: string, key: string, value: Uint8Array): boolean {
    if (key.startsWith('entity/')) return this.#serviceEntityIds.has(key.slice('entity/'.length));
    if (!key.startsWith('alias/')) return true;
    const { name, ownerId } = aliasCodec.decode(value);
    const service = /^(?:lockstep-service:|spiffe:.*\/service\/)([^/]+)$/.exec(name)?.[1];
    if (service === undefined) return false;
    const qualified = `${namespace}/${service}`;
    this.#entityIdsByService.set(qualified, [...(this.#entityIdsByService.get(qualified) ?? []), ownerId]);
    this.#serviceEntityIds.add(ownerId);
    return true;
  }

  /** Lists the policies of a service's entity that deny a pattern. The exact rule of a new need would override such a rule. */
  #listDenyingPolicies(scope: Scope, service: string): readonly string[] {
    const ids = this.#entityIdsByService.get(`${scope.id}/${service}`) ?? [];
    return ids
      .flatMap((id) => listIdentityPolicies(readIdentity(this, scope, id)))
      .filter((name) => {
        const { rules = [], templates = [] } = readPolicy(this.state(scope.mounts.policy), name) ?? {};
        return [...rules.filter(({ pattern }) => /[*+]/.test(pattern.text)), ...templates].some(({ isDeny }) => isDeny);
      });
  }

  async #listProblems(scope: Scope, key: string, value: Uint8Array): Promise<readonly string[]> {
    const [kind, name = '', ...path] = key.split('/');
    if (kind === 'edits') {
      // The edits of a disabled mount's roles can never apply again.
      const hasMount =
        ['login', scope.mounts.policy].includes(name) || readMountTable(this.state(scope.mounts.system)).byId.has(name);
      return hasMount ? [`${path.join('/')} has a retained edit`] : [];
    }
    if (kind !== 'service' && kind !== 'group') return [];
    const service = kind === 'service' ? serviceCodec.decode(value) : undefined;
    const { derived } = service ?? hostGroupCodec.decode(value);
    const edits = (await mapYielding(derived, (reference) => this.#describeEdit(scope, reference))).flat();
    if (service === undefined) return edits;
    const problems = this.#listDenyingPolicies(scope, name).map(
      (policy) => `has an entity whose policy ${policy} denies a pattern`,
    );
    if (this.#isSuspended(scope, service)) problems.push('is suspended');
    return [...edits, ...problems.map((problem) => `sys/services/${name} ${problem}`)];
  }

  /** Reports whether a contained principal chose the service's place, and no owner record allows that place. */
  #isSuspended(scope: Scope, { definitionJson, loginMount, placeLinks }: typeof serviceCodec.initial): boolean {
    return (
      isBlocked(this.state(clusterMounts.token), () => placeLinks) &&
      !isWithinOwnerRecord(this, scope, { definition: JSON.parse(definitionJson), loginMount })
    );
  }

  /** Compares an object with its baseline: the fields of a role, or the digest of a policy, when it was derived. */
  async #describeEdit(scope: Scope, reference: typeof referenceCodec.initial): Promise<readonly string[]> {
    const { mount, path } = reference;
    // This version wrote the service, between a restore and the raise of the fact version.
    if (reference.baselineJson === '') return [];
    const baseline: JsonObject = JSON.parse(reference.baselineJson);
    const [state, name] = [this.state(MountId(mount)), path.slice(path.lastIndexOf('/') + 1)];
    if (mount === scope.mounts.policy) {
      const stored = state.get(policyStorageKey(path.slice('policies/acl/'.length)));
      if (stored === undefined) return [`sys/${path} was deleted`];
      const digest = hash('sha256', decodeStoredPolicy(stored).text.trimEnd());
      return digest === baseline['sha256'] ? [] : [`sys/${path} was edited`];
    }
    const record = readMountTable(this.state(scope.mounts.system)).byId.get(mount);
    if (record === undefined || record.isClosing) return [];
    const engine = findEngine({ class: record.path.startsWith('auth/') ? 'auth' : 'secret', kind: record.kind });
    assert(engine !== undefined, 'only built-in engines have derived roles');
    const stored = state.get(`role/${name}`);
    if (stored === undefined) return [`${record.path}${path} was deleted`];
    // The baseline has the fields of the API, so the engine must read the role. No node has this state yet.
    const harness = tryEngine(engine, { random: randomBytes });
    harness.state.transact(1, (writable) => writable.put(`role/${name}`, stored));
    const { data = {} } = await harness.request('read', path);
    const expected = path.startsWith('role/hosts-') ? { ...unsetLimits, ...baseline } : baseline;
    // The baseline already has the defaults of its kind, and this kind adds none.
    const fields = listEditedFields({ kind: 'pki-role', data: expected }, data);
    return fields.length === 0 ? [] : [`${record.path}${path} was edited in ${fields.join(', ')}`];
  }
}
