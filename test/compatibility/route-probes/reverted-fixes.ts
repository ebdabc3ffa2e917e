import type { SourcePatch } from '../../support/patch-sources.ts';

const patch = (from: string, to: string): SourcePatch => ({
  module: '/packages/engine-system/src/mount-routes.ts',
  from,
  to,
});

/** Reintroduces fixed vulnerabilities of the mount routes, to show that the probes detect them. */
export const revertedRouteFixes: readonly { readonly name: string; readonly patches: readonly SourcePatch[] }[] = [
  {
    // The added route is absent from the OpenAPI document, as the fault was.
    name: 'delete-tune',
    patches: [
      patch(
        '...createSettingsRoutes(engineClass,',
        `route({
          operation: 'delete', path: routePath + '/:path*/tune', needsSudo, isPathHint: true, fields: { path },
          handle: (call, fields) => disableMount(call, { class: engineClass, path: fields.path }, waitForUnmount),
        }), $&`,
      ),
    ],
  },
  { name: 'auth-through-mounts', patches: [patch('...createAuthAliasRoutes(available, plugins),', '')] },
  {
    name: 'into-config',
    patches: [
      patch('fields: tuneFields,', "fields: { ...tuneFields, config: objectField({ description: '' }) },"),
      patch('options, ...settings }', 'options, config, ...settings }'),
      patch('config: omitUndefined(settings)', 'config: { ...config, ...omitUndefined(settings) }'),
    ],
  },
  {
    name: 'out-of-config',
    patches: [
      patch('const enableFields = {', '$& default_lease_ttl: settingFields.default_lease_ttl,'),
      patch('? fields.config', '? omitUndefined({ default_lease_ttl: fields.default_lease_ttl, ...fields.config })'),
    ],
  },
];
