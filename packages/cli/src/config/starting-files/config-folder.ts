import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { listDirectory } from '../cluster-file/file-options.ts';
import { readClusterFileForPlan } from '../cluster-file/read-file.ts';
import { normalizePath } from '../cluster-file/unique-resources.ts';
import { CliError, createLocalError } from '../../program/failure.ts';
import { describeFileError, readOptionalFile } from '../../program/user-files.ts';

export interface NewFile {
  /** The path, relative to the folder. */
  readonly name: string;
  readonly content: string | Buffer;
}

/** The subfolder whose files only their owner can read, and that Git ignores. */
export const secretsFolder = 'secrets';

const ignoreFile: NewFile = { name: `${secretsFolder}/.gitignore`, content: '*\n' };
const isSecret = ({ name }: NewFile): boolean => dirname(name) === secretsFolder;

/** Adds files to a folder of cluster files. It replaces none, and the folder stays valid for `lockstep apply`. */
export class ConfigFolder {
  readonly #path: string;
  readonly #written: string[] = [];

  private constructor(path: string) {
    this.#path = path;
  }

  /** Runs `addFiles`, and returns the paths of the new files. After an error, it deletes them. */
  static extend(path: string, addFiles: (folder: ConfigFolder) => void): readonly string[] {
    const folder = new ConfigFolder(path);
    try {
      addFiles(folder);
      folder.listDeclaredPaths();
      return folder.#written;
    } catch (error) {
      for (const file of folder.#written) rmSync(file);
      if (!(error instanceof CliError || (error instanceof Error && 'syscall' in error))) throw error;
      throw createLocalError(error.message, 'No file was changed.');
    }
  }

  /** Returns the API paths that the files declare outside child namespaces. Throws if one is declared twice. */
  listDeclaredPaths(): ReadonlySet<string> {
    const resources = readClusterFileForPlan(existsSync(this.#path) ? listDirectory(this.#path, false) : [], {});
    return new Set(resources.flatMap(({ namespace, path }) => (namespace === undefined ? normalizePath(path) : [])));
  }

  add(files: readonly NewFile[]): void {
    mkdirSync(this.#path, { recursive: true });
    if (files.some(isSecret) && readOptionalFile(join(this.#path, ignoreFile.name)) !== ignoreFile.content) {
      mkdirSync(join(this.#path, secretsFolder), { recursive: true, mode: 0o700 });
      this.#create(ignoreFile);
    }
    for (const file of files) this.#create(file);
  }

  #create(file: NewFile): void {
    const path = join(this.#path, file.name);
    try {
      writeFileSync(path, file.content, { flag: 'wx', mode: isSecret(file) ? 0o600 : 0o644, flush: true });
    } catch (error) {
      throw describeFileError(error) === 'EEXIST' ? createLocalError(`${path} already exists`) : error;
    }
    this.#written.push(path);
  }
}
