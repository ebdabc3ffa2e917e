import type { SourcePatch } from '../../support/patch-sources.ts';

interface RevertedFix {
  readonly name: string;
  readonly patches: readonly SourcePatch[];
  /** The routes to compare. */
  readonly routes: RegExp;
  /** Matches the difference that the comparison must report. */
  readonly finding: RegExp;
}

/** Reintroduces fixed faults, to show that the comparison detects them. */
export const revertedReadBackFixes: readonly RevertedFix[] = [
  {
    name: 'null-keeps-value',
    patches: [
      {
        module: '/packages/contract/src/fields.ts',
        from: 'return spec.isRequired ? undefined : spec.emptyValue;',
        to: 'return undefined;',
      },
    ],
    routes: /^auth\/userpass/,
    finding: / token_policies set null: Lockstep \["b"\]; OpenBao empty$/,
  },
  {
    name: 'empty-client-id',
    patches: [{ module: '/identity/oidc/role-routes.ts', from: 'before?.clientId) ||', to: 'before?.clientId) ??' }],
    routes: /^identity\/oidc\/role/,
    finding: / client_id set "": Lockstep ""; /,
  },
  {
    name: 'public-key-newline',
    patches: [{ module: '/packages/engine-ssh/src/issuers.ts', from: '? publicKey', to: "? publicKey.trim() + '\\n'" }],
    routes: /^ssh\/config\/ca/,
    finding: / public_key set "\$sshPublic": Lockstep "\$sshPublic\\n"; /,
  },
];
