import { builtInNames, type FileFormat } from '@lockstep/service/delivery/file-spec';
import { renderFile } from '../files/render-file.ts';
import type { SourceValue, ValueSource } from './source-value.ts';
import type { ItemHealth } from './item-health.ts';
import { filesBytesMax, renderedBytesMax } from './limits.ts';
import type { WorkloadOptions } from './options.ts';
import { computeDigest } from './state-file.ts';
import type { RunStep } from './step-queue.ts';
import { formatRetainedVersion } from '@lockstep/service/retained-version';

export interface WorkloadFile {
  readonly name: string;
  readonly sources: readonly ValueSource[];
  readonly format: FileFormat;
  /** Set if the program does not read the file, so that its change needs no reload. */
  readonly isForRelays?: boolean;
}

/**
 * Returns the built-in files of a workload, followed by its own.
 *
 * @throws {TypeError} If the options contradict each other. The configuration parser reports these cases first.
 */
export function listWorkloadFiles({
  spiffe,
  loginSpiffe = spiffe,
  files,
  hasTokenFile,
  relayIdentity = [],
  apiProxy,
  login,
}: WorkloadOptions): readonly WorkloadFile[] {
  const field = (name: string, kind: 'svid' | 'token', from: string): WorkloadFile => ({
    name,
    sources: [{ kind }],
    format: { kind: 'field', field: from },
    isForRelays: relayIdentity.includes(kind),
  });
  const { svidChain, svidKey, bundle, token, socket, apiSocket } = builtInNames;
  if (loginSpiffe === undefined && (hasTokenFile || apiProxy !== undefined) && login.kind === 'host')
    throw new TypeError("a workload without spiffe has no token of its own, and never receives the host's");
  if (spiffe === undefined && files.some(({ sources }) => sources.some(({ kind }) => kind === 'svid')))
    throw new TypeError('a file from svid needs spiffe');
  const svidFiles = [
    field(svidChain, 'svid', 'chain'),
    field(svidKey, 'svid', 'private_key'),
    field(bundle, 'svid', 'trust_bundle'),
  ];
  const all = [
    ...(spiffe === undefined ? [] : svidFiles),
    ...(hasTokenFile ? [field(token, 'token', 'token')] : []),
    ...files,
  ];
  if (new Set([socket, apiSocket, ...all.map(({ name }) => name)]).size < all.length + 2)
    throw new TypeError('two files have the same name');
  return all;
}

export interface FileSet {
  readonly files: readonly SavedFile[];
  readonly digest: string;
  /** Like `digest`, but only of the files whose change needs a reload. */
  readonly reloadDigest: string;
  /** Whether every file has the current values of its sources. */
  readonly isComplete: boolean;
}

export type FileVersion = Partial<Pick<SourceValue, 'expiresMs' | 'version'>>;

/** A file has the versions of its sources, in their order, and expires with the first of them. */
export function combineVersions(values: readonly FileVersion[]): FileVersion {
  const expiries = values.flatMap(({ expiresMs }) => expiresMs ?? []);
  const hasVersion = values.some(({ version }) => version !== undefined);
  return {
    expiresMs: expiries.length === 0 ? undefined : Math.min(...expiries),
    version: hasVersion ? values.map(({ version = '-' }) => version).join() : undefined,
  };
}

/** The JSON form of a rendered file. */
export interface SavedFile {
  readonly name: string;
  /** Digest of what the file is made of. */
  readonly digest: string;
  readonly base64: string;
  /** The version of each source that the content has. */
  readonly sources?: readonly FileVersion[];
  /** Its KV versions, as in `HostServiceReport.retained`. */
  readonly secrets?: readonly string[];
}

/**
 * Copies the expiry of each of `values` that the file has. A renewal or a revocation changes the expiry of a version,
 * but not the file.
 */
export function copyExpiries(file: SavedFile, values: readonly FileVersion[]): SavedFile {
  const sources = (file.sources ?? []).map(({ version, expiresMs }) => ({
    version,
    expiresMs: values.find((value) => value.version === version)?.expiresMs ?? expiresMs,
  }));
  return { ...file, sources };
}

/**
 * Renders a workload's files. A file that cannot be rendered keeps its previous content, also across a restart or a
 * change of its source, and does not affect the others unless it is far too large.
 */
export class FileRenderer {
  readonly #files: readonly WorkloadFile[];
  readonly #getHealth: (file: WorkloadFile) => ItemHealth;
  readonly #rendered = new Map<string, SavedFile>();
  /** The result of the last complete pass. During a pass, `#rendered` can have a new certificate with an old key. */
  #saved: readonly SavedFile[];
  #renderedBytes = 0;

  constructor(
    files: readonly WorkloadFile[],
    saved: readonly SavedFile[],
    getHealth: (file: WorkloadFile) => ItemHealth,
  ) {
    this.#files = files;
    this.#getHealth = getHealth;
    for (const file of saved) this.#rendered.set(file.name, file);
    this.#saved = this.#listRendered();
  }

  /**
   * Renders the values that the sources have at the time of the call, one file in each step. Calls must not overlap.
   */
  async render(
    getValue: (source: ValueSource) => SourceValue | undefined,
    runStep: RunStep,
    signal: AbortSignal,
  ): Promise<FileSet> {
    this.#renderedBytes = 0;
    let isComplete = true;
    for (const [file, values] of this.#files.map((one) => [one, one.sources.map(getValue)] as const)) {
      signal.throwIfAborted();
      const hasValues = values.every((value) => value !== undefined);
      if (!hasValues || !(await runStep(() => this.#renderFile(file, values)))) isComplete = false;
    }
    const files = this.#listRendered();
    this.#saved = files;
    const loaded = files.filter(({ name }) => !this.#files.some((file) => file.name === name && file.isForRelays));
    return { files, digest: combineDigests(files), reloadDigest: combineDigests(loaded), isComplete };
  }

  updateExpiry(value: FileVersion): void {
    for (const [name, file] of this.#rendered) this.#rendered.set(name, copyExpiries(file, [value]));
    this.#saved = this.#saved.map((file) => copyExpiries(file, [value]));
  }

  save(): readonly SavedFile[] {
    return this.#saved;
  }

  #listRendered(): readonly SavedFile[] {
    return this.#files.flatMap(({ name }) => this.#rendered.get(name) ?? []);
  }

  #renderFile(file: WorkloadFile, values: readonly SourceValue[]): boolean {
    const { name, format } = file;
    try {
      if (this.#renderedBytes > renderedBytesMax) throw new Error('an earlier file of the workload is too large');
      const { input, encode } = renderFile(
        format,
        values.map(({ fields }) => fields),
        values[0]?.expiresMs,
      );
      const bytes = Buffer.byteLength(input);
      this.#renderedBytes += bytes;
      const others = this.#listRendered().filter((other) => other.name !== name);
      if (others.reduce((sum, { base64 }) => sum + Buffer.byteLength(base64, 'base64'), bytes) > filesBytesMax)
        throw new Error(`the workload's files would have more than ${filesBytesMax} bytes`);
      const digest = computeDigest(input);
      const before = this.#rendered.get(name);
      const base64 = digest === before?.digest ? before.base64 : Buffer.from(encode()).toString('base64');
      const sources = values.map(({ version, expiresMs }) => ({ version, expiresMs }));
      const secrets = file.sources.flatMap((source, index) => {
        const { version, writtenMs } = values[index] ?? {};
        if (source.kind !== 'secret' || writtenMs === undefined) return [];
        return formatRetainedVersion({ path: source.path, version: Number(version), writtenMs });
      });
      this.#rendered.set(name, { name, digest, base64, sources, secrets });
      this.#getHealth(file).succeed();
      return true;
    } catch (error) {
      this.#getHealth(file).fail(error);
      return false;
    }
  }
}

function combineDigests(files: readonly SavedFile[]): string {
  return computeDigest(JSON.stringify(files.map(({ name, digest }) => [name, digest])));
}
