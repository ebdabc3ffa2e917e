import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdirSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir, userInfo } from 'node:os';
import { join } from 'node:path';
import { findTool } from '../docs/page-commands.ts';

export interface WindowsResult {
  readonly status: number | null;
  /** Standard output and standard error, with Unix line endings. */
  readonly output: string;
}

/**
 * The arguments of `env` that start wine. The path of loopback-only.mjs is invalid on Windows, and the suite's network
 * namespace takes its place. With address randomization, the heap sometimes covers an address that wine needs.
 */
const wine = ['-u', 'NODE_OPTIONS', 'setarch', '--addr-no-randomize', 'wine'];

/** Wine shows the root directory as the drive Z. */
export const toWindowsPath = (path: string): string => `Z:${path.replaceAll('/', '\\')}`;

/** A new installation of Windows 10 under wine, with Node.js 20 and npm on its PATH. */
export class WineMachine {
  readonly #folder = mkdtempSync(join(tmpdir(), 'lockstep-wine-'));
  readonly #env: NodeJS.ProcessEnv;
  #runCount = 0;
  /** The working directory of every command. */
  readonly directory: string = join(this.#folder, 'drive_c/my project');
  readonly home: string = join(this.#folder, 'drive_c/users', userInfo().username);
  /** The folders that wine adds to the PATH. */
  readonly path: string;

  constructor() {
    const nodeFolder = findTool('../share/windows-node') ?? assert.fail('run .ci/run setup wine');
    this.path = [nodeFolder, join(this.home, '.local/bin')].map(toWindowsPath).join(';');
    this.#env = {
      PATH: process.env['PATH'],
      LANG: 'C.UTF-8',
      HOME: this.#folder,
      WINEPREFIX: this.#folder,
      WINEPATH: this.path,
      WINEDEBUG: '-all',
      // Wine would offer to download .NET and a browser engine.
      WINEDLLOVERRIDES: 'mscoree,mshtml=',
      AWS_EC2_METADATA_DISABLED: 'true',
      npm_config_prefix: 'C:\\npm',
      npm_config_offline: 'true',
      npm_config_update_notifier: 'false',
    };
    // Without a server that stays, each command would start wine's services again.
    spawnSync('wineserver', ['--persistent=120'], { env: this.#env, stdio: 'ignore' });
    assert.equal(spawnSync('env', [...wine, 'winecfg', '-v', 'win10'], { env: this.#env, stdio: 'ignore' }).status, 0);
    mkdirSync(this.directory);
  }

  writeFile(name: string, text: string): void {
    writeFileSync(join(this.directory, name), text);
  }

  /** Runs a program. Its output goes to a file, because Node.js cannot write to a Unix pipe under wine. */
  async run(command: readonly string[], variables: NodeJS.ProcessEnv = {}): Promise<WindowsResult> {
    const file = join(this.#folder, `output-${this.#runCount++}`);
    const descriptor = openSync(file, 'a+');
    const env = { ...this.#env, ...variables };
    const child = spawn('env', [...wine, ...command], {
      cwd: this.directory,
      env,
      stdio: [descriptor, descriptor, descriptor],
    });
    closeSync(descriptor);
    await once(child, 'exit');
    return { status: child.exitCode, output: readFileSync(file, 'utf8').replaceAll('\r\n', '\n') };
  }

  /** Runs a line as if a user typed it into cmd.exe. Returns its output, and throws if it fails. */
  async type(line: string, variables: NodeJS.ProcessEnv = {}): Promise<string> {
    const { status, output } = await this.run(['cmd', '/c', line], variables);
    assert.equal(status, 0, `${line}: ${output}`);
    return output;
  }

  close(): void {
    for (const option of ['--kill', '--wait']) spawnSync('wineserver', [option], { env: this.#env });
    rmSync(this.#folder, { recursive: true });
  }
}
