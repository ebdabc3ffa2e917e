import { existsSync, readFileSync } from 'node:fs';
import { mkdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { LockstepError } from '@lockstep/contract/errors';
import { isObject } from '@lockstep/contract/fields';
import { NodeId } from '@lockstep/contract/ids';
import { replaceFileDurably } from '@lockstep/core/log/sync-path';
import type { MemberConfig, TlsFiles } from '../config/config.ts';

// Files in `<data_dir>/identity`:
// - `node.key`: the node's private key. Written first, and never leaves the machine.
// - `claim.json`: the ids of the node and its data directory, reused across join attempts.
// - `node.pem`, `ca.pem`: the certificates of the node and the cluster CA.
// - `authority.key`: the CA's private key. Only on the first node, until it is moved to the replicated state.
// - `node.json`: the identity. Written last, so it marks a completed bootstrap or join.

/** Key of `isBootstrapNode` in `node.json`. It is part of the stored format. */
const bootstrapNodeKey = 'isFounder';

/** Identity of a node that has bootstrapped or joined a cluster. */
export interface NodeIdentity {
  readonly clusterId: string;
  readonly node: NodeId;
  readonly incarnation: number;
  readonly isBootstrapNode: boolean;
  /** Initial members: only this node after a bootstrap, or the peers from the join response. */
  readonly members: readonly MemberConfig[];
}

/** Random ids that a node generates before it joins: one for itself, and one (`incarnation`) for its data directory. */
export interface PendingNodeIdentity {
  readonly node: NodeId;
  readonly incarnation: number;
}

export interface NodeKeys {
  readonly keyPem: string;
  readonly certificatePem: string;
  readonly authorityPem: string;
}

/** Reads and writes the node's identity files in the data directory. */
export class NodeIdentityStore {
  readonly path: string;

  constructor(dataDirectory: string) {
    this.path = join(dataDirectory, 'identity');
  }

  /** Returns the identity, or undefined if the node has not bootstrapped or joined a cluster yet. */
  read(): NodeIdentity | undefined {
    const text = this.#read('node.json');
    return text === undefined ? undefined : parseIdentity(JSON.parse(text), this.path);
  }

  readClaim(): PendingNodeIdentity | undefined {
    const text = this.#read('claim.json');
    if (text === undefined) return undefined;
    const fields = requireObject(JSON.parse(text), this.path);
    return {
      node: NodeId(requirePositiveInteger(fields['node'], this.path)),
      incarnation: requirePositiveInteger(fields['incarnation'], this.path),
    };
  }

  readKey(): string | undefined {
    return this.#read('node.key');
  }

  /** Returns the cluster CA's PEM key, if this node bootstrapped the cluster and still has the key on disk. */
  readCaKey(): string | undefined {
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
  async writeClaim(claim: PendingNodeIdentity, keyPem: string): Promise<void> {
    await mkdir(this.path, { recursive: true, mode: 0o700 });
    await this.write('node.key', withTrailingNewline(keyPem));
    await this.write('claim.json', `${JSON.stringify(claim)}\n`);
  }

  async writeIdentity(identity: NodeIdentity, keys: Omit<NodeKeys, 'keyPem'>): Promise<void> {
    await this.writeChain(keys);
    const { isBootstrapNode, ...rest } = identity;
    const stored = { ...rest, [bootstrapNodeKey]: isBootstrapNode };
    await this.write('node.json', `${JSON.stringify(stored, undefined, 2)}\n`);
  }

  /** Writes `ca.pem` last, so that a node repeats a change of the CA that a crash has interrupted. */
  async writeChain({ certificatePem, authorityPem }: Omit<NodeKeys, 'keyPem'>): Promise<void> {
    await this.writeCertificate(certificatePem);
    await this.write('ca.pem', withTrailingNewline(authorityPem));
  }

  async writeCertificate(pem: string): Promise<void> {
    await this.write('node.pem', withTrailingNewline(pem));
  }

  /** Paths of the node's certificate chain and key. */
  get tlsFiles(): TlsFiles {
    return { chain: [join(this.path, 'node.pem'), join(this.path, 'ca.pem')], key: join(this.path, 'node.key') };
  }

  /** Writes a file atomically and durably. */
  async write(name: string, text: string): Promise<void> {
    await mkdir(this.path, { recursive: true, mode: 0o700 });
    await replaceFileDurably(join(this.path, name), text);
  }

  async deleteCaKey(): Promise<void> {
    await rm(join(this.path, 'authority.key'), { force: true });
  }

  #read(name: string): string | undefined {
    const file = join(this.path, name);
    return existsSync(file) ? readFileSync(file, 'utf8') : undefined;
  }
}

/** Ends PEM text with a newline, so that files can be concatenated into a chain. */
function withTrailingNewline(pem: string): string {
  return `${pem.trimEnd()}\n`;
}

function parseIdentity(value: unknown, path: string): NodeIdentity {
  const fields = requireObject(value, path);
  const { members, clusterId, [bootstrapNodeKey]: isBootstrapNode } = fields;
  if (!Array.isArray(members) || typeof clusterId !== 'string' || typeof isBootstrapNode !== 'boolean')
    throw corruptIdentityError(path);
  return {
    clusterId,
    node: NodeId(requirePositiveInteger(fields['node'], path)),
    incarnation: requirePositiveInteger(fields['incarnation'], path),
    isBootstrapNode,
    members: members.map((member: unknown) => parseMember(member, path)),
  };
}

function parseMember(value: unknown, path: string): MemberConfig {
  const fields = requireObject(value, path);
  const text = (name: string): string => {
    const input = fields[name];
    if (typeof input !== 'string') throw corruptIdentityError(path);
    return input;
  };
  return {
    id: NodeId(requirePositiveInteger(fields['id'], path)),
    name: text('name'),
    peerAddress: text('peerAddress'),
    pin: text('pin'),
    apiAddress: text('apiAddress'),
    grpcAddress: text('grpcAddress'),
  };
}

function requireObject(value: unknown, path: string): { readonly [name: string]: unknown } {
  if (!isObject(value)) throw corruptIdentityError(path);
  return value;
}

function requirePositiveInteger(value: unknown, path: string): number {
  if (typeof value !== 'number' || !Number.isSafeInteger(value) || value < 1) throw corruptIdentityError(path);
  return value;
}

function corruptIdentityError(path: string): LockstepError {
  return new LockstepError('corrupt', `the node identity in ${path} is corrupt: restore the original files`);
}
