import type { ClusterView } from '@lockstep/contract/cluster-view';
import type { ExternalKey } from '@lockstep/contract/external-key';
import type { MountId, NamespaceId, TimeMs } from '@lockstep/contract/ids';
import { readClusterAddress } from '@lockstep/engine-system/standby-settings';
import { ignoreConflicts } from '@lockstep/contract/read-set';
import { tokenMountRecord } from '@lockstep/engine-system/built-in-mounts';
import { requireGrantedKey } from '@lockstep/engine-system/external-keys';
import { getMountType } from '@lockstep/engine-system/mount-plugin';
import { findMountByPath, getMountClass, readMountTable } from '@lockstep/engine-system/mount-table';
import { clusterMounts, getNamespaceMounts, internalMountId } from '@lockstep/storage/mounts';
import { findChildIgnoringCase } from '@lockstep/engine-system/namespaces/read-namespaces';
import { findAliasByName, readEntity, readGroup } from '@lockstep/auth/identity/read-identity';
import { requireConfirmed } from '@lockstep/auth/identity/unconfirmed-logins';
import { signLinks, verifyClaimLinks } from '@lockstep/auth/token/signed-links';
import { findDeferral, getStandbyCheckKey } from '../../apply/job-delays.ts';
import { findEngine } from '../../apply/mount-engines.ts';
import type { EngineRunner, StateReader, TokenVerifier } from '../runtime-interfaces.ts';
import { satisfiesMfa } from '../login/mfa-constraints.ts';
import type { ReplicatedLog } from '../replication/replicated-log.ts';
import { findVersionedMount } from '../routing/kv-path.ts';
import { listRateQuotas, type Scope } from '../scope.ts';
import { requireStandby, type StandbyWaiter } from '../standby/await-standby.ts';
import { listTimeGaps, sumTimeGaps } from '../../apply/cluster-time.ts';
import { listSpiffeIdLinks, hasRefusedLink } from '../services/service-links.ts';
import { type ConsumerSource, findSecretConsumers } from '../services/secret-consumers.ts';
import { emptyValue, type ReadableState } from '@lockstep/contract/state';
import type { Call } from '@lockstep/contract/engine';
import { findValidToken } from '../authorize/authenticate.ts';
import { describeOrigin, hasSourceEnded } from '../sources/origin.ts';
import { isCertificateRevoked } from '../sources/revoked-certificates.ts';

/** Returns the read-only cluster information that engines may access. */
export function createClusterView(
  runtime: StandbyWaiter &
    ConsumerSource &
    TokenVerifier &
    Pick<EngineRunner, 'createInternalCall' | 'features' | 'waitForPrerequisites'>,
  { scope, mount: mountId, signal }: { readonly scope: Scope; readonly mount: MountId; readonly signal: AbortSignal },
  log: Pick<ReplicatedLog, 'listMembers' | 'listVoterIds'>,
  now: TimeMs,
): Call['cluster'] {
  const findTimerDelay = (key: string): string | undefined =>
    findDeferral(ignoreConflicts(runtime.state(internalMountId), 'only warnings use it'), { mount: mountId, key })
      ?.cause;
  return {
    address: () => {
      const stable = readClusterAddress(runtime.state(clusterMounts.system));
      if (stable !== '') return stable;
      // Use the voter with the lowest id, so that all nodes report the same address. Otherwise tokens signed by one
      // node would fail verification on another. A learner may not have proven the cluster's keys.
      const lowestId = Math.min(...log.listVoterIds());
      return log.listMembers().find(({ node }) => node === lowestId)?.apiAddress ?? '';
    },
    rollback: () => runtime.rollback,
    time: () => {
      const state = ignoreConflicts(runtime.state(internalMountId), 'a checkpoint does not lower the stable time');
      return { ...runtime.time, stableMs: now - sumTimeGaps(listTimeGaps(state, now)) };
    },
    requireStandby: () => requireStandby(runtime, now),
    listStandbyWarnings: () => [findTimerDelay(getStandbyCheckKey('ca-not-replicated')) ?? []].flat(),
    findTimerDelay,
    hasRateQuota: () => listRateQuotas(runtime, scope).length > 0,
    loginMount: (accessor) => findLoginMount(runtime, scope, accessor),
    satisfiesMfa: (login) =>
      satisfiesMfa(runtime, scope, login, findLoginMount(runtime, scope, login.loginAccessor)?.kind),
    findTrustBundle: async (mountPath, trustDomain) => {
      const path = mountPath.replace(/\/$/, '');
      const mount = findMountByPath(runtime.state(scope.mounts.system), path);
      if (mount?.view.path !== `${path}/`) return undefined;
      return await findEngine(mount)?.findTrustBundle?.(
        runtime.createInternalCall(mount.view, now, signal),
        trustDomain,
      );
    },
    signProvenance: (links, binding) => signLinks(runtime.state(clusterMounts.token), links, binding),
    getExternalKey: (reference) => getExternalKey(runtime, { scope, mount: mountId, signal }, reference),
    readProvenance: (claims) => verifyClaimLinks(runtime.state(clusterMounts.token), claims),
    isContained: (links) => hasRefusedLink(runtime, links, now),
    isCertificateRevoked: (der) => isCertificateRevoked(runtime, scope.id, der),
    describeOrigin: (presented) => {
      const token = presented && findValidToken(runtime, presented, now);
      return token === undefined ? emptyValue : describeOrigin(runtime, token);
    },
    hasSourceEnded: (origin) => hasSourceEnded(runtime, origin),
    retireLogins: (call, name) => [runtime.features.retireLogins(call, call.mount, name)?.record ?? []].flat(),
    listServiceLinks: (spiffeId, role) => listSpiffeIdLinks(runtime, scope, spiffeId, role),
    findSecretConsumers: (path) => findSecretConsumers(runtime, scope, path),
    findVersionedMount: (path) => findVersionedMount(runtime, scope, path),
    hasChildNamespace: (name) =>
      findChildIgnoringCase(runtime.state(clusterMounts.namespace), scope.id, name) !== undefined,
    requireConfirmedLogin: (login) => {
      const getStore = (namespace: NamespaceId): ReadableState =>
        ignoreConflicts(runtime.state(getNamespaceMounts(namespace).identity), 'a confirmation is never withdrawn');
      const id =
        'entityId' in login
          ? login.entityId
          : findAliasByName(getStore(scope.id), { ...login, isGroupAlias: false })?.ownerId;
      if (id === undefined) return;
      for (const namespace of [...scope.ancestors, scope.id]) requireConfirmed(readEntity(getStore(namespace), id));
    },
    findAncestorIdentity: (id) => {
      const stores = scope.ancestors.map((ancestor) =>
        ignoreConflicts(
          runtime.state(getNamespaceMounts(ancestor).identity),
          'a member that is deleted later gains nothing',
        ),
      );
      if (stores.some((state) => readEntity(state, id) !== undefined)) return 'entity';
      return stores.some((state) => readGroup(state, id) !== undefined) ? 'group' : undefined;
    },
  };
}

function getExternalKey(
  runtime: Pick<EngineRunner, 'state' | 'features' | 'waitForPrerequisites'>,
  { scope, mount, signal }: { readonly scope: Scope; readonly mount: MountId; readonly signal: AbortSignal },
  reference: string,
): ExternalKey {
  const { publicKey } = requireGrantedKey(runtime.state(scope.mounts.system), reference, mount).key;
  return {
    publicKey,
    sign: async (message, { hash, isPss }) => {
      await runtime.waitForPrerequisites();
      const request = { namespace: scope.id, mount, reference, publicKey, message, scheme: { hash, isPss } };
      return Buffer.from(await runtime.features.signWithExternalKey(request, signal));
    },
  };
}

function findLoginMount(
  runtime: Pick<StateReader, 'state'>,
  scope: Scope,
  accessor: string,
): ReturnType<ClusterView['loginMount']> {
  const { mounts } = readMountTable(runtime.state(scope.mounts.system));
  const found = [tokenMountRecord, ...mounts].find(
    (mount) => mount.accessor === accessor && getMountClass(mount) === 'auth',
  );
  return found === undefined ? undefined : { path: found.path, kind: getMountType(found), isClosing: found.isClosing };
}
