import assert from 'node:assert/strict';
import { getJsonField } from '../migration/client.ts';
import { createSender } from './contents-model.ts';
import type { ImportResult, Servers } from './importer.ts';

/** The paths that a policy can grant. No secret exists there, so an allowed read gets 404. */
export const probePaths = ['plain/probe-1', 'plain/probe-2', 'versioned/data/probe'];

/** One policy name on both servers, and a token of the source Vault that has only this policy. */
export class PolicyModel {
  readonly name: string;
  readonly #servers: Servers;
  readonly #path: string;
  #token = '';
  #sourceGrants: readonly string[] | undefined;
  #allowed: readonly string[] = [];
  #existedHere = false;
  /** What has happened to the policy since an import made it equal on both servers. */
  #history: 'none' | 'imported' | 'deleted here' | 'deleted there' = 'none';

  constructor(servers: Servers, name: string) {
    this.#servers = servers;
    this.name = name;
    this.#path = `sys/policies/acl/${name}`;
  }

  async createToken(): Promise<void> {
    const created = await this.#servers.source.call('POST', 'auth/token/create', { policies: [this.name] });
    this.#token = String(getJsonField(created, 'auth', 'client_token'));
  }

  /** Writes the policy, or deletes it if `grants` is undefined. */
  async change(server: 'source' | 'cluster', grants: readonly string[] | undefined): Promise<void> {
    const send = server === 'source' ? this.#servers.source.call : createSender(this.#servers);
    await (grants === undefined
      ? send('DELETE', this.#path)
      : send('POST', this.#path, { policy: formatPolicy(grants) }));
    if (server === 'source') this.#sourceGrants = grants;
    const deleted = server === 'source' ? 'deleted there' : 'deleted here';
    if (this.#history === 'imported' && grants === undefined) this.#history = deleted;
    else if (this.#history === 'deleted here' && server === 'source' && grants !== undefined) return;
    else if (this.#history !== 'imported') this.#history = 'none';
  }

  /** Call it after a full import. */
  async observeImport(): Promise<void> {
    const { body } = await this.#servers.node.call('GET', this.#path);
    const isEqual = this.#sourceGrants && getJsonField(body, 'data', 'policy') === formatPolicy(this.#sourceGrants);
    if (this.#history === 'none' && isEqual === true) this.#history = 'imported';
  }

  /** @param findings - The report of the last step, if it was an import command that ran to its end. */
  async check(findings: ImportResult['findings'] | undefined): Promise<void> {
    const { node } = this.#servers;
    const allowed: string[] = [];
    for (const path of probePaths) {
      const { status } = await node.call('GET', path, { token: this.#token });
      assert(status === 403 || status === 404, `${path} has the status ${status}`);
      if (status === 404) allowed.push(path);
    }
    const existsHere = (await node.call('GET', this.#path)).status === 200;
    if (this.#history === 'deleted here') {
      assert(!existsHere, `the policy ${this.name} was deleted here, and has come back`);
      assert(allowed.length === 0, `the policy ${this.name} was deleted here, and still grants ${allowed.join(', ')}`);
    }
    for (const path of allowed.filter((one) => findings !== undefined && !this.#allowed.includes(one))) {
      assert(this.#history !== 'deleted there', `the policy ${this.name} was deleted there, and grants ${path} again`);
      const isCopy = !this.#existedHere && this.#sourceGrants?.includes(path) === true;
      const isReported = findings?.some(
        ({ kind, path: at, reason }) => kind === 'widens' && `${at} ${reason}`.includes(this.name),
      );
      assert(isCopy || isReported, `the token of ${this.name} has gained ${path} without a finding`);
    }
    this.#allowed = allowed;
    this.#existedHere = existsHere;
  }
}

function formatPolicy(grants: readonly string[]): string {
  return ['unused', ...grants].map((path) => `path "${path}" { capabilities = ["read"] }`).join('\n');
}
