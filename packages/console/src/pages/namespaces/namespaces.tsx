import type { JSX } from 'preact';
import { asObject, asString } from '../../api/fields.ts';
import { formatNamespace } from '../../api/namespace-path.ts';
import { useSession } from '../../api/session.ts';
import { useQuery } from '../../api/use-query.ts';
import { Breadcrumbs, LinkList } from '../../components/navigation.tsx';
import { NoItems } from '../../components/notices.tsx';
import { QueryResult } from '../../components/query-result.tsx';
import { GeneratedForm } from '../../forms/generated-form.tsx';
import { listEntries } from '../../forms/resources.ts';
import { buildLink, type HashRoute, navigate } from '../../router.ts';
import { IfAllowed } from '../../components/if-allowed.tsx';
import { getNamespacePath, NamespacePage, readMetadataForm } from './namespace.tsx';

/** Renders `#/namespaces`, `#/namespaces?new=yes` and `#/namespaces/NAME/VIEW`. */
export function NamespacesPage({ parts: [name = '', view = ''], query }: HashRoute): JSX.Element {
  if (name !== '') return <NamespacePage key={name} name={name} view={view} />;
  return query.has('new') ? <NewNamespacePage /> : <NamespaceList />;
}

function NamespaceList(): JSX.Element {
  const { request, namespace } = useSession();
  const [entries] = useQuery('namespaces', (signal) => listEntries(request, 'sys/namespaces', signal));
  return (
    <>
      <header class="title">
        <h1>Namespaces</h1>
        <IfAllowed path="sys/namespaces/">
          <a class="button" href={buildLink('namespaces', [], { new: 'yes' })}>
            New namespace
          </a>
        </IfAllowed>
      </header>
      <p>Each namespace has its own engines, logins, policies and identities.</p>
      <QueryResult query={entries} resource="the namespaces">
        {(found) =>
          found.length === 0 ? (
            <NoItems noun={`namespaces in ${formatNamespace(namespace)}`} reason="none" />
          ) : (
            <LinkList
              rows={found.map(({ key, info }) => ({
                name: key,
                href: buildLink('namespaces', [key.replace(/\/$/, '')]),
                notes: [
                  Object.values(asObject(info['custom_metadata']))
                    .slice(0, 4)
                    .map((value, index) => (index < 3 ? asString(value) : '…'))
                    .join(', '),
                  info['tainted'] === true ? 'being deleted' : info['locked'] === true ? 'locked' : '',
                ],
              }))}
            />
          )
        }
      </QueryResult>
    </>
  );
}

function NewNamespacePage(): JSX.Element {
  const { request } = useSession();
  const [form] = useQuery('form', (signal) => readMetadataForm(request, signal));
  return (
    <>
      <Breadcrumbs links={[{ name: 'Namespaces', href: buildLink('namespaces') }]} current="New namespace" />
      <h1>New namespace</h1>
      <QueryResult query={form} resource="the namespace settings">
        {(schema) => (
          <GeneratedForm
            draftKey="new namespace"
            form={schema}
            nameField={{ label: 'Name' }}
            submitLabel="Create"
            onCancel={() => navigate(buildLink('namespaces'))}
            declare={({ name, changes }) => ({ section: 'namespaces', name: name || 'NAME', fields: changes })}
            onSubmit={async ({ name, changes }) => {
              if (name.includes('/'))
                throw new Error('A name must not contain a slash. Create a nested namespace in its parent.');
              await request(getNamespacePath(name), { method: 'POST', precondition: 'create', body: changes });
              navigate(buildLink('namespaces', [name]));
            }}
          />
        )}
      </QueryResult>
    </>
  );
}
