import assert from 'node:assert/strict';
import { chmodSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { readAgentConfig } from '@lockstep/agent/config/agent-config';
import { type Agent, startAgent } from '@lockstep/agent/daemon/agent';
import { buildLoginFields } from '@lockstep/agent/login/login-methods';
import type { EnrolledHost } from '@lockstep/reports/service-reports';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { createTemporaryFolder } from '../../../support/temporary-folder.ts';
import type { TestResponse } from '../../../support/test-client.ts';

const machinesFolder = createTemporaryFolder('lockstep-hosts-').path;
chmodSync(machinesFolder, 0o755);

/** Enables the mounts that services need, `secret/`, and the identity group `shop`. `namespace` ends with a slash. */
export async function prepareForServices(node: TestNode, namespace = ''): Promise<void> {
  const login = { trust_domain: 'example.org', profile: 'local', mount: 'spiffe', audience: 'lockstep' };
  for (const [path, body] of [
    ['sys/mounts/secret', { type: 'kv-v2' }],
    ['sys/mounts/spiffe', { type: 'spiffe' }],
    ['sys/auth/approle', { type: 'approle' }],
    ['sys/auth/spiffe', { type: 'spiffe' }],
    ['spiffe/config', { trust_domain: 'example.org', jwt_signing_algorithm: 'ES256' }],
    ['auth/spiffe/config', login],
    ['sys/policies/acl/shop', { policy: 'path "secret/data/shop/*" { capabilities = ["read"] }' }],
    ['identity/group', { name: 'shop', policies: ['shop'] }],
  ] as const)
    await node.data('POST', namespace + path, body);
}

/** Returns the wrapping token of an invitation. `token` defaults to the root token. */
export async function invite(node: TestNode, group: string, name: string, token?: string): Promise<string> {
  const { status, text } = await node.call('POST', `sys/hosts/groups/${group}/invite`, { body: { name }, token });
  assert.equal(status, 200, text);
  return JSON.parse(text).data.wrapping_token;
}

export async function findHost(node: TestNode, name: string): Promise<EnrolledHost | undefined> {
  return JSON.parse((await node.call('GET', `sys/hosts?name=${name}`)).text).data.hosts[0];
}

/** A machine whose agent runs in the test's process, and delivers to `run` in its folder. */
export class HostMachine implements AsyncDisposable {
  readonly folder: string = mkdtempSync(join(machinesFolder, 'machine-'));
  readonly configFile: string = join(this.folder, 'agent.yaml');
  readonly logged: string[] = [];
  agent: Agent | undefined;
  clockOffsetMs = 0;
  readonly #node: TestNode;

  constructor(node: TestNode) {
    this.#node = node;
    chmodSync(this.folder, 0o755);
    writeFileSync(this.configFile, 'directory: run\n');
  }

  /** Invites a host to the group `web`, and does what `lockstep agent enroll` does. */
  static enroll(
    node: TestNode,
    name: string,
    services: readonly string[] = [],
    inviter?: string,
  ): Promise<HostMachine> {
    return HostMachine.enrollIn(node, 'web', name, { services, inviter });
  }

  static async enrollIn(
    node: TestNode,
    group: string,
    name: string,
    { services = [], inviter }: { readonly services?: readonly string[]; readonly inviter?: string | undefined } = {},
  ): Promise<HostMachine> {
    const machine = new HostMachine(node);
    const token = await invite(node, group, name, inviter);
    const { role_id, secret_id } = JSON.parse((await node.call('POST', 'sys/wrapping/unwrap', { token })).text).data;
    const login = { method: 'approle', role_id, secret_id_file: 'agent-secret-id' };
    writeFileSync(join(machine.folder, login.secret_id_file), secret_id, { mode: 0o600 });
    const config = { address: node.http, ca_cert: node.caFile, directory: 'run', host: name, login, services };
    writeFileSync(machine.configFile, JSON.stringify(config));
    const body = { agent_version: '0.0.0' };
    assert.equal((await node.call('POST', 'sys/hosts/self', { token: await machine.logIn(), body })).status, 204);
    return machine;
  }

  /** Logs in with the machine's files, as whoever has read them could. */
  async tryLogIn(): Promise<TestResponse> {
    const { login, namespace = '' } = readAgentConfig(this.configFile);
    const headers = { 'X-Vault-Namespace': namespace };
    return await this.#node.call('POST', 'auth/approle/login', {
      body: await buildLoginFields(login),
      token: '',
      headers,
    });
  }

  async logIn(): Promise<string> {
    return requireToken(await this.tryLogIn());
  }

  async startAgent(): Promise<void> {
    const config = readAgentConfig(this.configFile);
    const { addresses = [], caFile, namespace = '' } = config;
    this.agent = await startAgent(config, {
      connection: { addresses, namespace, attemptsMax: 2, ...(caFile === undefined ? {} : { caFile }) },
      version: '9.9.9',
      now: () => Date.now() + this.clockOffsetMs,
      log: (...line) => void this.logged.push(JSON.stringify(line)),
    });
  }

  /** Reads a file below the machine's folder, such as `run/orders/env`. */
  read(file: string): string {
    return readFileSync(join(this.folder, file), 'utf8');
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.agent?.stop();
  }
}

export function requireToken({ status, text }: TestResponse): string {
  assert.equal(status, 200, text);
  return JSON.parse(text).auth.client_token;
}
