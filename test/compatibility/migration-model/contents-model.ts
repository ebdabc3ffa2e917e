import assert from 'node:assert/strict';
import { getJsonField } from '../migration/client.ts';
import type { ImportResult, Servers } from './importer.ts';
import type { ModelMount, Send } from './mounts.ts';

export const objectNames = ['ann', 'bob', 'eve'];

/** The acknowledged contents of one mount on both servers. Clients must see those of the server that owns it. */
export class ContentsModel {
  readonly mount: ModelMount;
  isSwitched = false;
  /** True from a revert until a command names the mount. The cluster must keep its copy unchanged meanwhile. */
  keepsLocalCopy = false;
  readonly #servers: Servers;
  readonly #source = new Map<string, number>();
  #local = new Map<string, number>();
  readonly #changedHere = new Set<string>();

  constructor(servers: Servers, mount: ModelMount) {
    this.#servers = servers;
    this.mount = mount;
  }

  /** Writes an object, or deletes it if `value` is undefined. `server` is the address that the client uses. */
  async change(server: 'source' | 'cluster', name: string, value: number | undefined): Promise<void> {
    const isLocal = server === 'cluster' && this.isSwitched;
    const contents = isLocal ? this.#local : this.#source;
    const send = server === 'source' ? this.#servers.source.call : createSender(this.#servers);
    if (isLocal) this.#changedHere.add(name);
    if (value !== undefined) {
      await this.mount.write(send, name, value);
      contents.set(name, this.mount.type === 'transit' ? 1 : value);
    } else if (contents.delete(name)) await this.mount.remove(send, name);
  }

  /** Takes over the source's contents if a switch has succeeded. */
  async observeSwitch(): Promise<void> {
    const { body } = await this.#servers.node.call('GET', 'sys/forwarding');
    if (this.isSwitched || getJsonField(body, 'data', 'mounts', `${this.mount.path}/`) !== undefined) return;
    assert(!this.keepsLocalCopy, `${this.mount.path} is reverted, and was switched without being named`);
    this.isSwitched = true;
    this.#local = new Map(this.#source);
    this.#changedHere.clear();
  }

  /** Reverts the switch. The dry run before it must have named every change that clients stop seeing. */
  async revert({ findings }: ImportResult): Promise<void> {
    const { path } = this.mount;
    for (const name of [...this.#changedHere].filter((one) => this.#local.get(one) !== this.#source.get(one)))
      assert(
        findings.some((finding) => finding.kind === 'differs' && finding.path.endsWith(`/${name}`)),
        `the dry run does not report that ${name} in ${path} was changed here`,
      );
    await createSender(this.#servers)('POST', `sys/forwarding/mounts/${path}`, { revert: true });
    this.isSwitched = false;
    this.keepsLocalCopy = true;
  }

  async undoRevert(): Promise<void> {
    await createSender(this.#servers)('DELETE', `sys/forwarding/mounts/${this.mount.path}`);
    this.isSwitched = true;
    this.keepsLocalCopy = false;
  }

  async check(): Promise<void> {
    for (const name of objectNames) {
      const path = this.mount.getReadPath(name);
      const { status, body } = await this.#servers.node.call('GET', path);
      assert(status === 200 || status === 404, `${path} has the status ${status}`);
      const actual = status === 200 ? this.mount.getValue(body['data']) : undefined;
      const expected = (this.isSwitched ? this.#local : this.#source).get(name);
      assert(expected !== undefined || actual === undefined, `${path} was deleted, and has come back`);
      assert(actual === expected, `${path} has lost a write: it is ${String(actual)} instead of ${expected}`);
    }
  }
}

/** Returns a function that sends a request to the cluster as root, and throws on an error status. */
export function createSender({ node }: Servers): Send {
  return async (method, path, body) => {
    const { status, text } = await node.call(method, path, body && { body });
    assert(status < 300, `${method} ${path}: ${status} ${text}`);
  };
}
