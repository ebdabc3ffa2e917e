/**
 * The kinds of fact that no operation records, by the reason. `--complete` fails for any other that no seed reaches.
 */
export const unreachedFacts: { readonly [reason: string]: readonly string[] } = {
  'needs 1,000 blocks in a tenant, and 32 days of stable time': ['token: containmentArchived'],
  'needs a connection to IAM': [
    'awssecrets: keyCreated',
    'awssecrets: keysChanged',
    'awssecrets: orphansFound',
    'awssecrets: staticRoleDeleted',
    'awssecrets: userDeleted',
    'awssecrets: userLeased',
  ],
  'needs a week without an order for the same names': ['publicca: historyDeleted'],
  'is recorded only by 0.1.0-rc.2': ['host: obsoleteKeysDeleted'],
  'needs a connection to an LDAP server': ['ldap: failuresReset', 'ldap: loginFailed'],
  'needs a connection to an OIDC provider': ['jwt: confirmedLoginDeleted', 'jwt: loginConfirmed'],
  'needs a connection to a source Vault': [
    'forwarding: journalEnded',
    'forwarding: journalStarted',
    'forwarding: mountForwarded',
    'forwarding: mountStateSet',
    'forwarding: sourceVaultConfigured',
    'forwarding: sourceVaultUsed',
    'forwarding: writeJournaled',
  ],
  'needs a connection to the service that holds an external key': ['pki: crlSigned', 'pki: crlSigningAdvanced'],
  'needs a download of a CRL or a trust bundle': [
    'cert: crlChecked',
    'spiffe: bundleChecked',
    'spiffeauth: bundleChecked',
  ],
  'needs an external plugin, which runs as a child process': [
    'database: userRenamed',
    'plugin: entriesDeleted',
    'plugin: entryStaged',
    'plugin: entryStored',
    'plugin: failuresReset',
    'plugin: instanceStarted',
    'plugin: loginFailed',
    'plugin: mountClaimed',
    'system: mountPluginChanged',
    'system: pluginDeregistered',
    'system: pluginRegistered',
    'system: pluginReloaded',
  ],
  'needs the CEL interpreter, which runs as a child process': ['pki: celRoleDeleted', 'pki: celRoleWritten'],
  'needs a rekey with PGP keys, and the simulated clusters have no key shares': [
    'system: shareBackupDeleted',
    'system: sharesBackedUp',
  ],
  'needs a new 4096-bit RSA key, which takes seconds of CPU time': ['transit: wrappingKeyGenerated'],
  'needs a socket, or an absolute path, which all nodes would share and which differs between runs': [
    'audit: deviceDisabled',
    'audit: deviceEnabled',
  ],
};
