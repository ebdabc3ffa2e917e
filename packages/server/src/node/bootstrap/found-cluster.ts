import { randomBytes, randomInt } from 'node:crypto';
import { existsSync, readdirSync } from 'node:fs';
import { LockstepError } from '@lockstep/contract/errors';
import { NodeId } from '@lockstep/contract/ids';
import { pinOf } from '@lockstep/core/peers/peer-pin';
import { pem } from '@lockstep/x509/pem';
import { type KeptNodeConfig, type ConfigSource, readStart } from '../config.ts';
import { issueNodeCertificate, makeAuthority, newNodeKey } from '../../features/cluster/authority.ts';
import { hostsOf } from '../../features/cluster/hosts.ts';
import { IdentityFolder, type NodeIdentity } from './node-identity.ts';
import { newNodeId } from '../../features/cluster/node-id.ts';

export interface Founded {
  readonly clusterId: string;
  readonly node: NodeId;
  readonly dataDirectory: string;
  readonly advertised: KeptNodeConfig['advertised'];
}

/**
 * Bootstraps a new cluster on this node by generating the node id, node key and cluster CA. This is an explicit,
 * one-time step, so that a node that lost its disk does not create a second cluster at the same addresses.
 *
 * @throws {LockstepError} `failed-precondition` if the data directory is not empty or the configuration lists members.
 */
export async function foundCluster(
  source: ConfigSource,
  { nowMs, isDryRun }: { readonly nowMs: number; readonly isDryRun: boolean },
): Promise<Founded> {
  const start = readStart(source);
  const configFile = typeof source === 'string' ? source : source.file;
  if (start.kind === 'configured')
    throw new LockstepError(
      'failed-precondition',
      `${configFile}: members are configured: such nodes bootstrap their cluster on startup`,
    );
  const { dataDirectory, advertised } = start.config;
  if (existsSync(dataDirectory) && readdirSync(dataDirectory).length > 0)
    throw new LockstepError(
      'failed-precondition',
      `data directory ${dataDirectory} is not empty: a cluster can be bootstrapped only once`,
    );
  const clusterId = newClusterId();
  const node = isDryRun ? newNodeId() : (await foundOnDisk(start.config, { clusterId, nowMs })).node;
  return { clusterId, node, dataDirectory, advertised };
}

/** Generates the cluster CA and the first node's identity, and writes both durably to the data directory. */
export async function foundOnDisk(
  { dataDirectory, name, advertised }: KeptNodeConfig,
  { clusterId, nowMs }: { readonly clusterId: string; readonly nowMs: number },
): Promise<NodeIdentity> {
  const folder = new IdentityFolder(dataDirectory);
  const random = (size: number): Buffer => randomBytes(size);
  const authority = await makeAuthority({ clusterId, random, nowMs });
  const key = await newNodeKey(random);
  const claim = { node: newNodeId(), incarnation: newIncarnation() };
  const certificate = issueNodeCertificate(authority, {
    publicKey: key.publicKey,
    name,
    hosts: hostsOf(advertised),
    nowMs,
    random,
  });
  const self = {
    id: claim.node,
    name,
    peerAddress: advertised.peer,
    pin: pinOf(certificate),
    apiAddress: advertised.api,
    grpcAddress: advertised.grpc,
  };
  await folder.claim(claim, pem('PRIVATE KEY', key.pkcs8));
  await folder.write('authority.key', pem('PRIVATE KEY', authority.pkcs8));
  const identity = { clusterId, ...claim, isFounder: true, members: [self] };
  await folder.settle(identity, {
    certificatePem: pem('CERTIFICATE', certificate),
    authorityPem: pem('CERTIFICATE', authority.certificate),
  });
  return identity;
}

export function newClusterId(): string {
  return randomBytes(16).toString('hex');
}

export function newIncarnation(): number {
  return randomInt(1, 2 ** 47);
}
