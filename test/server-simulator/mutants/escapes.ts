import type { ServerMutant } from '../mutant.ts';

export const mutants: readonly ServerMutant[] = [
  {
    name: 'ended-token-has-no-caller',
    invariant: 'escape/incomplete-evidence',
    workloads: ['escapes'],
    patches: [
      { module: '/inventory/ended-principals.ts', from: 'readStampMs(salt, accessor, caller.id)', to: 'undefined' },
    ],
  },
  {
    name: 'other-entity-is-not-listed',
    invariant: 'escape/works',
    workloads: ['escapes'],
    patches: [{ module: '/containment/other-entities.ts', from: 'subjects.add(subject);', to: '' }],
  },
  {
    name: 'login-of-written-role-is-not-listed',
    invariant: 'escape/works',
    workloads: ['escapes'],
    patches: [{ module: '/containment/other-entities.ts', from: 'found.set(item.id, item);', to: '' }],
  },
  {
    name: 'disabled-mount-hides-entity',
    invariant: 'escape/unlisted',
    workloads: ['escapes'],
    patches: [
      { module: '/containment/other-entities.ts', from: 'yield* iterateDetachedLogins(runtime, scope);', to: '' },
    ],
  },
  {
    name: 'descendants-without-entity-are-not-listed',
    invariant: 'escape/unlisted',
    workloads: ['escapes'],
    patches: [{ module: '/containment/item-finder.ts', from: ' || this.#hasAncestorInSeries(caller)', to: '' }],
  },
  {
    name: 'former-entity-of-secret-id-is-not-listed',
    invariant: 'escape/unlisted',
    workloads: ['escapes'],
    patches: [{ module: '/containment/changed-logins.ts', from: 'yield caller.entityId;', to: 'continue;' }],
  },
  {
    name: 'svids-are-not-listed',
    invariant: 'escape/unlisted',
    workloads: ['escapes'],
    patches: [{ module: '/containment/items.ts', from: 'return stableMs < item.validUntilMs;', to: 'return false;' }],
  },
  {
    name: 'approved-service-needs-no-confirmation',
    invariant: 'escape/unlisted',
    workloads: ['escapes'],
    patches: [{ module: '/containment/items.ts', from: 'return isUnconfirmed(runtime, item);', to: 'return false;' }],
  },
  {
    name: 'intercepted-host-stays-invited',
    invariant: 'escape/hidden-host',
    workloads: ['escapes'],
    patches: [{ module: '/hosts/read-hosts.ts', from: "return 'unreported';", to: "return 'invited';" }],
  },
  {
    name: 'replaced-secret-stays-listed',
    invariant: 'escape/never-resolved',
    workloads: ['escapes'],
    patches: [
      { module: '/containment/items.ts', from: 'return !isReplaced(runtime, mount, item);', to: 'return true;' },
    ],
  },
  {
    name: 'gap-omits-services-of-host',
    invariant: 'escape/unlisted',
    workloads: ['escapes'],
    patches: [{ module: '/containment/reach.ts', from: 'mapYielding(actors,', to: 'mapYielding(starts,' }],
  },
];
