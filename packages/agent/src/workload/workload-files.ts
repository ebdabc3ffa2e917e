import type { FileContents } from '../directory/workload-directory.ts';
import { builtInNames, type FileFormat } from '../files/file-spec.ts';
import { renderFile } from '../files/render-file.ts';
import type { SourceValue, ValueSource } from './credentials.ts';
import type { ItemHealth } from './item-health.ts';
import type { WorkloadOptions } from './options.ts';
import { computeDigest } from './state-file.ts';

export interface WorkloadFile {
  readonly name: string;
  readonly source: ValueSource;
  readonly format: FileFormat;
}

/**
 * Returns the built-in files of a workload, followed by its own.
 *
 * @throws {TypeError} If the options contradict each other. The configuration parser reports these cases first.
 */
export function listWorkloadFiles({ spiffe, files, hasTokenFile, login }: WorkloadOptions): readonly WorkloadFile[] {
  const field = (name: string, kind: 'svid' | 'token', from: string): WorkloadFile => ({
    name,
    source: { kind },
    format: { kind: 'field', field: from },
  });
  const { svidChain, svidKey, bundle, token, socket } = builtInNames;
  if (spiffe === undefined && hasTokenFile && login.kind === 'host')
    throw new TypeError("a workload without spiffe has no token of its own, and never receives the host's");
  if (spiffe === undefined && files.some(({ source }) => source.kind === 'svid'))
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
  if (new Set([socket, ...all.map(({ name }) => name)]).size <= all.length)
    throw new TypeError('two files have the same name');
  return all;
}

export interface FileSet {
  readonly contents: FileContents;
  readonly digest: string;
  /** Whether every file has the current value of its source. */
  readonly isComplete: boolean;
}

/** Renders a workload's files. A file that cannot be rendered keeps its previous content, and does not affect the others. */
export class FileRenderer {
  readonly #files: readonly WorkloadFile[];
  readonly #getHealth: (file: WorkloadFile) => ItemHealth;
  readonly #rendered = new Map<string, { readonly text: string; readonly content: string | Uint8Array }>();

  constructor(files: readonly WorkloadFile[], getHealth: (file: WorkloadFile) => ItemHealth) {
    this.#files = files;
    this.#getHealth = getHealth;
  }

  render(getValue: (source: ValueSource) => SourceValue | undefined): FileSet {
    const isComplete = this.#files.map((file) => this.#renderFile(file, getValue(file.source))).every(Boolean);
    return {
      contents: new Map([...this.#rendered].map(([name, { content }]) => [name, content])),
      digest: computeDigest(JSON.stringify(this.#files.map(({ name }) => [name, this.#rendered.get(name)?.text]))),
      isComplete,
    };
  }

  #renderFile(file: WorkloadFile, value: SourceValue | undefined): boolean {
    if (value === undefined) return false;
    try {
      const { text, encode } = renderFile(file.format, value.fields);
      if (text !== this.#rendered.get(file.name)?.text) this.#rendered.set(file.name, { text, content: encode() });
      this.#getHealth(file).succeed();
      return true;
    } catch (error) {
      this.#getHealth(file).fail(error);
      return false;
    }
  }
}
