import { mkdirSync, mkdtempSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  type ScriptedPlugin,
  type ScriptedPluginOptions,
  type ScriptStep,
  writeScriptedPlugin,
} from '@lockstep/plugin-host/scripted-plugin.fixture';
import type { JsonFields, TestNode } from '../../../support/cluster/test-node.ts';
import { waitUntil } from '../../../support/wait.ts';

/** A plugin directory with scripted plugins. Each name has an external system of its own. */
export class PluginDirectory implements Disposable {
  readonly #root = realpathSync(mkdtempSync(join(tmpdir(), 'lockstep-plugins-')));
  readonly path: string = join(this.#root, 'bin');
  /** The node settings that select this directory. */
  readonly settings: JsonFields = { plugin_directory: this.path };

  constructor() {
    mkdirSync(this.path);
  }

  async register(node: TestNode, name: string, options: ScriptedPluginOptions = {}): Promise<ScriptedPlugin> {
    const { type = 'secret', version = '' } = options;
    const command = name + version;
    const plugin = writeScriptedPlugin(join(this.path, command), join(this.#root, name), options);
    await node.data('POST', `sys/plugins/catalog/${type}/${name}`, { command, version, sha256: plugin.file.sha256 });
    return plugin;
  }

  /** Registers a plugin, and mounts it under its name. */
  async mount(node: TestNode, name: string, options: ScriptedPluginOptions = {}): Promise<ScriptedPlugin> {
    const plugin = await this.register(node, name, options);
    await node.data('POST', `sys/${options.type === 'auth' ? 'auth' : 'mounts'}/${name}`, { type: name });
    await waitForPoint(plugin, 'rollback');
    return plugin;
  }

  [Symbol.dispose](): void {
    rmSync(this.#root, { recursive: true, force: true, maxRetries: 5 });
  }
}

export function countPoints(plugin: ScriptedPlugin, name: string): number {
  return plugin.listEvents().filter(({ point }) => point === name).length;
}

/** Waits until the plugin has reached a point `count` times in all. */
export async function waitForPoint(plugin: ScriptedPlugin, name: string, count = 1): Promise<void> {
  await waitUntil(() => countPoints(plugin, name) >= count, `the plugin to reach "${name}"`);
}

/** Returns the ID of the process that was initialized last. */
export function getInstancePid(plugin: ScriptedPlugin): number {
  return plugin.listEvents().findLast(({ point }) => point === 'initialize')?.pid ?? Number.NaN;
}

export function isAlive(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}

export async function runScript(node: TestNode, mount: string, steps: readonly ScriptStep[]): Promise<unknown> {
  return (await node.data('POST', `${mount}/script`, { steps }))['results'];
}

/** Returns a token with one policy. */
export async function createToken(node: TestNode, policy: string, settings: JsonFields = {}): Promise<string> {
  const name = `policy-${crypto.randomUUID()}`;
  await node.data('POST', `sys/policies/acl/${name}`, { policy });
  const { body } = await node.call('POST', 'auth/token/create', { body: { policies: [name], ...settings } });
  return String(Object(body['auth']).client_token);
}

/** Returns a mount's entry in `sys/plugins/status`. */
export async function readStatus(node: TestNode, path: string): Promise<JsonFields | undefined> {
  const mounts: readonly JsonFields[] = Object((await node.data('GET', 'sys/plugins/status'))['mounts']);
  return mounts.find((mount) => mount['path'] === path);
}
