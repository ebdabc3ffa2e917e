import { createPrivateKey, createPublicKey, sign, verify, X509Certificate } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { mkdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { assert } from '@lockstep/contract/errors';
import { isObject } from '@lockstep/contract/fields';
import { NodeId } from '@lockstep/contract/ids';
import { replaceFileDurably } from '@lockstep/platform/replace-file';
import { createCorruptIdentityError } from '../../disk/data-directory.ts';
import type { MemberConfig, TlsFiles } from '../config/config.ts';

// Files in `<data_dir>/identity`:
// - `node.key`: the node's private key. Written first, and never leaves the machine.
// - `claim.json`: the ids of the node and its data directory, reused across join attempts.
// - `node.pem`, `ca.pem`: the certificates of the node and the cluster CA.
// - `authority.key`: the CA's private key. Only on the first node, until a second one joins.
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

/** Reads and writes the node's identity files in the data directory. A read throws `corrupt` if its file is damaged. */
export class NodeIdentityStore {
  readonly path: string;

  constructor(dataDirectory: string) {
    this.path = join(dataDirectory, 'identity');
  }

  /** Returns the identity, or undefined if the node has not bootstrapped or joined a cluster yet. */
  read(): NodeIdentity | undefined {
    return this.#parse('node.json', (text) => parseIdentity(JSON.parse(text)));
  }

  readClaim(): PendingNodeIdentity | undefined {
    return this.#parse('claim.json', (text) => parseClaim(JSON.parse(text)));
  }

  readKey(): string | undefined {
    return this.#parse('node.key', requirePrivateKey);
  }

  /** Returns the cluster CA's PEM key, if this node bootstrapped the cluster and still has the key on disk. */
  readCaKey(): string | undefined {
    return this.#parse('authority.key', requirePrivateKey);
  }

  /** Returns the node's key and certificates. Throws `corrupt` if a file is missing. */
  readKeys(): NodeKeys {
    const keyPem = this.#require('node.key', requirePrivateKey);
    const authorityPem = this.#require('ca.pem', requireSelfSigned);
    const certificatePem = this.#require('node.pem', (pem) => requireNodeCertificate(pem, keyPem, authorityPem));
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

  #require<T>(name: string, parse: (text: string) => T): T {
    const parsed = this.#parse(name, parse);
    if (parsed === undefined) throw createCorruptIdentityError(join(this.path, name), 'is missing');
    return parsed;
  }

  /** Returns undefined if the file does not exist. Any error of `parse` means that the file is damaged. */
  #parse<T>(name: string, parse: (text: string) => T): T | undefined {
    const file = join(this.path, name);
    if (!existsSync(file)) return undefined;
    const text = readFileSync(file, 'utf8');
    try {
      return parse(text);
    } catch {
      // The parser's message could quote a private key.
      throw createCorruptIdentityError(file);
    }
  }
}

/** Ends PEM text with a newline, so that files can be concatenated into a chain. */
function withTrailingNewline(pem: string): string {
  return `${pem.trimEnd()}\n`;
}

/** A key with a flipped bit often still parses, but its signatures do not match its public key. */
function requirePrivateKey(pem: string): string {
  const key = createPrivateKey(pem);
  const message = Buffer.alloc(0);
  assert(verify(null, message, createPublicKey(key), sign(null, message, key)), 'the key is consistent');
  return pem;
}

function requireSelfSigned(pem: string): string {
  const certificate = new X509Certificate(pem);
  assert(certificate.verify(certificate.publicKey), 'the CA has signed its certificate');
  return pem;
}

/** Accepts another issuer, because a crash can interrupt a change of the CA; see `writeChain`. */
function requireNodeCertificate(pem: string, keyPem: string, authorityPem: string): string {
  const certificate = new X509Certificate(pem);
  const authority = new X509Certificate(authorityPem);
  assert(certificate.checkPrivateKey(createPrivateKey(keyPem)), "the certificate has the node's key");
  assert(!certificate.checkIssued(authority) || certificate.verify(authority.publicKey), 'the signature is valid');
  return pem;
}

function parseIdentity(value: unknown): NodeIdentity {
  const { members, clusterId, [bootstrapNodeKey]: isBootstrapNode } = requireObject(value);
  assert(Array.isArray(members) && typeof isBootstrapNode === 'boolean', 'the identity has all fields');
  return {
    clusterId: requireText(clusterId),
    ...parseClaim(value),
    isBootstrapNode,
    members: members.map((member: unknown) => parseMember(member)),
  };
}

function parseClaim(value: unknown): PendingNodeIdentity {
  const { node, incarnation } = requireObject(value);
  return { node: NodeId(requirePositiveInteger(node)), incarnation: requirePositiveInteger(incarnation) };
}

function parseMember(value: unknown): MemberConfig {
  const fields = requireObject(value);
  return {
    id: NodeId(requirePositiveInteger(fields['id'])),
    name: requireText(fields['name']),
    peerAddress: requireText(fields['peerAddress']),
    pin: requireText(fields['pin']),
    apiAddress: requireText(fields['apiAddress']),
    grpcAddress: requireText(fields['grpcAddress']),
  };
}

function requireObject(value: unknown): { readonly [name: string]: unknown } {
  assert(isObject(value), 'the value is an object');
  return value;
}

function requireText(value: unknown): string {
  assert(typeof value === 'string', 'the value is a string');
  return value;
}

function requirePositiveInteger(value: unknown): number {
  assert(typeof value === 'number' && Number.isSafeInteger(value) && value > 0, 'the value is a positive integer');
  return value;
}
