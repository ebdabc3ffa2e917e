// Whoever has read a KV secret also knows the values that a move or copy has put at other paths. A *carried* read is
// a recorded read, applied to such a path. It shows who knows a value. It does not show that a policy or path is in
// use, so the reports on impact and on unused access omit it.
//
// A use stays at the path that was requested. From fact version 15, a KV mount records the source of each move and
// copy, and the creation time of the newest version that it took along (`engine-kv/src/copy-graph.ts`). A report
// carries a read along those links, in both directions, to each existing secret that has had the oldest version that
// the caller read. A patch counts as the version that it changed. If the version is unknown, the read follows every
// link.
//
// The reports on a path and on a principal, and a containment, include carried reads. A report reads all links of each
// mount that it needs. The links stay until the mount is deleted, because a deleted copy still connects its readers
// with the other copies.
import type { MountId } from '@lockstep/contract/ids';
import type { SecretCopies } from '@lockstep/contract/inventory';
import { mapYielding, yieldIfTimeSliceElapsed } from '@lockstep/contract/work-budget';
import { getScanState } from '../../../../background/credential-scans.ts';
import { resolveKvPath } from '../../../../request/routing/kv-path.ts';
import type { Runtime } from '../../../../request/runtime/runtime.ts';
import type { Scope } from '../../../../request/scope.ts';
import type { Use } from './read-uses.ts';

type Read = Omit<Use, 'caller'>;

/** A secret whose readers at an earlier path are unknown, because fact version 14 did not record that path. */
export interface UntracedSecret {
  /** The API path in the namespace. */
  readonly path: string;
  readonly copiedMs: number;
}

/** A KV secret or folder, with the record of its mount. */
interface Located {
  readonly copies: SecretCopies;
  readonly name: string;
  /** The start of the API path, which `name` follows. */
  readonly prefix: string;
  readonly isFolder: boolean;
}

/** Carries reads for one report. It reads the moves and copies of each mount once. */
export class ReadCarrier {
  readonly #runtime: Runtime;
  readonly #byMount = new Map<MountId, SecretCopies>();
  readonly #listedMounts = new Set<MountId>();
  readonly #pacer = { yieldedAtMs: performance.now() };

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  /** Returns a carried read for each other secret that has a value which `use` may have returned. */
  async carry<U extends Read>(use: U): Promise<readonly U[]> {
    const located = isRead(use) ? await this.#locate(use.scope, use.path) : undefined;
    if (located === undefined) return [];
    const { copies, prefix } = located;
    const covered = listCoveredNames(located);
    // The use itself already stands for the secrets in its folder.
    const seen = new Set(covered);
    const carried: U[] = [];
    for (const source of covered) {
      await yieldIfTimeSliceElapsed(this.#pacer);
      for (const { name, isMoved } of copies.listHolders(source, use.oldestWrittenMs)) {
        if (seen.has(name)) continue;
        seen.add(name);
        carried.push({ ...use, path: prefix + name, carriedFrom: { path: prefix + source, isMoved } });
      }
    }
    return carried;
  }

  /** Lists the API paths whose reads may be carried to a secret, or to the secrets in a folder. */
  async listRelatedPaths(scope: Scope, path: string): Promise<readonly string[]> {
    const located = await this.#locate(scope, path);
    if (located === undefined) return [];
    const related = [...located.copies.listRelatedNames(listCoveredNames(located))];
    return related.map((name) => located.prefix + name);
  }

  /** Lists the untraced secrets at a path or in a folder. */
  async listUntraced(scope: Scope, path: string): Promise<readonly UntracedSecret[]> {
    const located = await this.#locate(scope, path);
    if (located === undefined) return [];
    const { copies, prefix } = located;
    const all = await mapYielding(listCoveredNames(located), (name) => ({
      path: prefix + name,
      copiedMs: copies.findUntracedMs(name),
    }));
    return all.filter(({ copiedMs }) => copiedMs > 0);
  }

  /** Lists the untraced secrets in the mount of a read. Returns none if it has listed them for an earlier read. */
  async listUntracedOnce(use: Read): Promise<readonly UntracedSecret[]> {
    if (!isRead(use) || use.mount === undefined || this.#listedMounts.has(use.mount)) return [];
    const located = await this.#locate(use.scope, use.path);
    if (located === undefined) return [];
    this.#listedMounts.add(use.mount);
    return await this.listUntraced(use.scope, located.prefix);
  }

  async #locate(scope: Scope, path: string): Promise<Located | undefined> {
    const { apiPath, secret } = resolveKvPath(this.#runtime, scope, path);
    if (secret === undefined || (apiPath !== path && secret.name !== '')) return undefined;
    const { mount, name, catalog } = secret;
    const copies = this.#byMount.get(mount.id) ?? (await catalog.readCopies(getScanState(this.#runtime, mount.id)));
    this.#byMount.set(mount.id, copies);
    return { copies, name, prefix: apiPath.slice(0, apiPath.length - name.length), isFolder: apiPath.endsWith('/') };
  }
}

/** Returns the sentence with which a report on a principal states that it cannot trace some secrets. */
export function describeUntraced(secrets: readonly UntracedSecret[], namespacePath: string): string {
  const paths = secrets.slice(0, untracedPathsListedMax).map(({ path }) => namespacePath + path);
  const others = secrets.length > paths.length ? ` and ${secrets.length - paths.length} more` : '';
  return `The principal may have read ${paths.join(', ')}${others} at an earlier path. A move or copy before fact version 15 did not record its source. Find it in the audit log.`;
}

/** Maximum paths in that sentence. */
const untracedPathsListedMax = 10;

function isRead({ capability, isMissing }: Read): boolean {
  return capability === 'read' && !isMissing;
}

function listCoveredNames({ copies, name, isFolder }: Located): readonly string[] {
  return isFolder ? [...copies.listNames()].filter((one) => one.startsWith(name)) : [name];
}
