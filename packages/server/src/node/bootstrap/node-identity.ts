import { existsSync, readFileSync } from 'node:fs';
import { mkdir, open, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { LockstepError } from '@lockstep/contract/errors';
import { isObject } from '@lockstep/contract/fields';
import { NodeId } from '@lockstep/contract/ids';
import { syncDirectory } from '@lockstep/core/log/sync-directory';
import type { MemberConfig } from '../config.ts';

// Files in `<data_dir>/identity`:
// - `node.key`: the node's private key. Written first, and never leaves the machine.
// - `claim.json`: the node's id and incarnation, reused across join attempts.
// - `node.pem`, `ca.pem`: the certificates of the node and the cluster CA.
// - `authority.key`: the CA key. Only on the first node, until an invitation stores it in the state.
// - `node.json`: the identity. Written last, so it marks a completed bootstrap or join.

/** Identity of a node that has bootstrapped or joined a cluster. */
export interface NodeIdentity {
  readonly clusterId: string;
  readonly node: NodeId;
  readonly incarnation: number;
  readonly isFounder: boolean;
  /** Initial members: only this node after a bootstrap, or the peers from the join response. */
  readonly members: readonly MemberConfig[];
}

/** Id and disk incarnation that a node generates before it joins. */
export interface NodeClaim {
  readonly node: NodeId;
  readonly incarnation: number;
}

export interface NodeKeys {
  readonly keyPem: string;
  readonly certificatePem: string;
  readonly authorityPem: string;
}

/** Reads and writes the node's identity files in the data directory. */
export class IdentityFolder {
  readonly path: string;

  constructor(dataDirectory: string) {
    this.path = join(dataDirectory, 'identity');
  }

  /** Returns the identity, or undefined if the node has not bootstrapped or joined a cluster yet. */
  read(): NodeIdentity | undefined {
    const text = this.#read('node.json');
    return text === undefined ? undefined : identityOf(JSON.parse(text), this.path);
  }

  readClaim(): NodeClaim | undefined {
    const text = this.#read('claim.json');
    if (text === undefined) return undefined;
    const fields = fieldsOf(JSON.parse(text), this.path);
    return {
      node: NodeId(numberOf(fields['node'], this.path)),
      incarnation: numberOf(fields['incarnation'], this.path),
    };
  }

  readKey(): string | undefined {
    return this.#read('node.key');
  }

  /** Returns the cluster CA's PEM key, if this node bootstrapped the cluster and still has the key on disk. */
  readAuthorityKey(): string | undefined {
    return this.#read('authority.key');
  }

  /** Returns the node's key and certificates. Throws `failed-precondition` if a file is missing. */
  readKeys(): NodeKeys {
    const [keyPem, certificatePem, authorityPem] = ['node.key', 'node.pem', 'ca.pem'].map((name) => this.#read(name));
    if (keyPem === undefined || certificatePem === undefined || authorityPem === undefined)
      throw new LockstepError(
        'failed-precondition',
        `${this.path} is incomplete: node.key, node.pem or ca.pem is missing`,
      );
    return { keyPem, certificatePem, authorityPem };
  }

  /** Durably stores the node's id and key, so that a joining node keeps them after a crash. */
  async claim(claim: NodeClaim, keyPem: string): Promise<void> {
    await mkdir(this.path, { recursive: true, mode: 0o700 });
    await this.write('node.key', asFile(keyPem));
    await this.write('claim.json', `${JSON.stringify(claim)}\n`);
  }

  async settle(identity: NodeIdentity, keys: Omit<NodeKeys, 'keyPem'>): Promise<void> {
    await this.write('node.pem', asFile(keys.certificatePem));
    await this.write('ca.pem', asFile(keys.authorityPem));
    await this.write('node.json', `${JSON.stringify(identity, undefined, 2)}\n`);
  }

  /** Writes a file atomically and durably. */
  async write(name: string, text: string): Promise<void> {
    await mkdir(this.path, { recursive: true, mode: 0o700 });
    const unfinished = join(this.path, `${name}.new`);
    const file = await open(unfinished, 'w', 0o600);
    try {
      await file.writeFile(text);
      await file.sync();
    } finally {
      await file.close();
    }
    await rename(unfinished, join(this.path, name));
    await syncDirectory(this.path);
  }

  async forgetAuthorityKey(): Promise<void> {
    await rm(join(this.path, 'authority.key'), { force: true });
  }

  #read(name: string): string | undefined {
    const file = join(this.path, name);
    return existsSync(file) ? readFileSync(file, 'utf8') : undefined;
  }
}

/** Ends PEM text with a newline, so that files can be concatenated into a chain. */
function asFile(pem: string): string {
  return `${pem.trimEnd()}\n`;
}

function identityOf(value: unknown, where: string): NodeIdentity {
  const fields = fieldsOf(value, where);
  const { members, clusterId, isFounder } = fields;
  if (!Array.isArray(members) || typeof clusterId !== 'string' || typeof isFounder !== 'boolean')
    throw unreadable(where);
  return {
    clusterId,
    node: NodeId(numberOf(fields['node'], where)),
    incarnation: numberOf(fields['incarnation'], where),
    isFounder,
    members: members.map((member: unknown) => memberOf(member, where)),
  };
}

function memberOf(value: unknown, where: string): MemberConfig {
  const fields = fieldsOf(value, where);
  const text = (name: string): string => {
    const given = fields[name];
    if (typeof given !== 'string') throw unreadable(where);
    return given;
  };
  return {
    id: NodeId(numberOf(fields['id'], where)),
    name: text('name'),
    peerAddress: text('peerAddress'),
    pin: text('pin'),
    apiAddress: text('apiAddress'),
    grpcAddress: text('grpcAddress'),
  };
}

function fieldsOf(value: unknown, where: string): { readonly [name: string]: unknown } {
  if (!isObject(value)) throw unreadable(where);
  return value;
}

function numberOf(value: unknown, where: string): number {
  if (typeof value !== 'number' || !Number.isSafeInteger(value) || value < 1) throw unreadable(where);
  return value;
}

function unreadable(where: string): LockstepError {
  return new LockstepError('damaged', `the node identity in ${where} is corrupt: restore the original files`);
}
