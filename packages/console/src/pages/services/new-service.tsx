import type { ServiceDefinition, ServicePlace, Service } from '@lockstep/reports/service-reports';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { createService } from '../../api/services.ts';
import { useSession } from '../../api/session.ts';
import { ActionForm, SelectField, TextField } from '../../components/forms.tsx';
import { Breadcrumbs } from '../../components/navigation.tsx';
import { buildLink, navigate } from '../../router.ts';
import { ServiceYaml } from './definition.tsx';
import { useDraft } from '../../forms/use-draft.ts';
import { Details } from './details.tsx';
import { buildSources, emptyRow, type SourceRow, SourceRows } from './source-rows.tsx';

/** The text of each input, by name. */
type Draft = { readonly [name: string]: string };
type Input = Parameters<typeof TextField>[0];

const placeChoices = [
  { value: 'hosts', label: 'Hosts' },
  { value: 'kubernetes', label: 'Kubernetes' },
  { value: 'github', label: 'GitHub Actions' },
  { value: 'gitlab', label: 'GitLab CI' },
];

/** Renders `#/services?new=yes`. `owner` is the initial owner group, or empty. */
export function NewServicePage({ owner }: { readonly owner: string }): JSX.Element {
  const [created, setCreated] = useState<Service>();
  return (
    <>
      <Breadcrumbs links={[{ name: 'Services', href: buildLink('services') }]} current="New service" />
      <h1>New service</h1>
      {created === undefined ? <ServiceForm owner={owner} onCreated={setCreated} /> : <Created service={created} />}
    </>
  );
}

function Created({ service }: { readonly service: Service }): JSX.Element {
  return (
    <>
      <div class="verdict" role="status">
        <strong>Created {service.name}</strong>
        <p>
          Add its definition to your cluster files. Otherwise <code>lockstep apply --prune</code> can delete it.
        </p>
      </div>
      <Details>
        <ServiceYaml name={service.name} definition={service} />
      </Details>
      <a class="button" href={buildLink('services', [service.name])}>
        Check the service
      </a>
    </>
  );
}

function ServiceForm(props: { readonly owner: string; readonly onCreated: (created: Service) => void }): JSX.Element {
  const { request, permissions } = useSession();
  const unsaved = useDraft<{ readonly draft: Draft; readonly rows: readonly SourceRow[] }>(
    `new service ${props.owner}`,
  );
  const { draft, rows } = unsaved.value ?? { draft: { owner: props.owner, kind: 'hosts' }, rows: [emptyRow] };
  const { name = '', kind = '' } = draft;
  const set = (key: string, value: string): void => unsaved.set({ rows, draft: { ...draft, [key]: value.trim() } });
  const renderInput = (input: Input): JSX.Element => (
    <TextField
      key={input.name}
      {...input}
      value={draft[input.name] ?? ''}
      isMono
      onInput={(text) => set(input.name, text)}
    />
  );
  // A folder is a rule for the paths below a service, and grants no name.
  const patterns = permissions.listGranted('sys/services/', 'create').filter((name) => !name.endsWith('/'));
  const nameHint =
    patterns.length === 0 || patterns.includes('*') ? 'Such as shop-orders' : `Allowed: ${patterns.join(', ')}`;
  const { sources, problem } = buildSources(rows);
  // The server derives the owner and the hosts of a team's service from its name.
  const hasPlace = kind !== 'hosts' || (draft['hosts'] ?? '') !== '';
  const definition: Partial<ServiceDefinition> = {
    ...(draft['owner'] ? { owner: draft['owner'] } : {}),
    ...(hasPlace ? { runs_on: buildPlace(draft) } : {}),
    ...sources,
  };
  return (
    <div class="new-service">
      <ActionForm
        submitLabel="Create"
        isAllowed={patterns.length > 0}
        onCancel={() => {
          unsaved.set(undefined);
          navigate(buildLink('services'));
        }}
        onSubmit={async () => {
          if (problem !== undefined) throw new Error(problem);
          props.onCreated(await createService(request, name, definition));
          unsaved.set(undefined);
        }}
      >
        <div class="side-by-side">
          {renderInput({ name: 'name', label: 'Name', hint: nameHint, required: true })}
          <Details>
            {renderInput({ name: 'owner', label: 'Owner', hint: "A group. A team's service needs none" })}
          </Details>
          <SelectField
            name="kind"
            label="Runs on"
            value={kind}
            choices={placeChoices}
            onChange={(to) => set('kind', to)}
          />
          {listPlaceInputs(kind).map(renderInput)}
        </div>
        <SourceRows rows={rows} onChange={(changed) => unsaved.set({ draft, rows: changed })} />
      </ActionForm>
      {problem === undefined ? (
        <ServiceYaml name={name || 'NAME'} definition={definition} />
      ) : (
        <p class="muted">{problem}</p>
      )}
    </div>
  );
}

function listPlaceInputs(kind: string): readonly Input[] {
  if (kind === 'hosts')
    return [{ name: 'hosts', label: 'Host groups', hint: "Separated by commas. A team's service has a default" }];
  const mount = { name: 'mount', label: 'Auth mount', hint: `By default, ${kind === 'kubernetes' ? kind : 'jwt'}` };
  if (kind === 'kubernetes')
    return [{ name: 'account', label: 'Service account', hint: 'NAMESPACE/NAME', required: true }, mount];
  return [
    { name: 'repository', label: 'Repository', hint: 'Such as acme/shop', required: true },
    { name: 'branch', label: 'Branch', hint: 'Such as main' },
    { name: 'tag', label: 'Tag', hint: 'Instead of a branch, such as v*' },
    { name: 'environment', label: 'CI environment', hint: 'Optional with a branch or tag' },
    { name: 'events', label: 'Events', hint: 'Separated by commas. By default, those that no outsider can cause' },
    mount,
  ];
}

function buildPlace(draft: Draft): ServicePlace {
  const { kind, hosts = '', account = '', repository = '' } = draft;
  const pick = (...names: readonly string[]): Draft =>
    Object.fromEntries(Object.entries(draft).filter(([name, text]) => names.includes(name) && text !== ''));
  const groups = hosts.match(/[^\s,]+/g) ?? [];
  if (kind === 'hosts') return { hosts: groups.length > 1 ? groups : groups.join() };
  if (kind === 'kubernetes') return { kubernetes: account, ...pick('mount') };
  const events = draft['events']?.match(/[^\s,]+/g);
  const job = { repository, ...pick('branch', 'tag', 'environment'), ...(events && { events }) };
  return { ...(kind === 'github' ? { github: job } : { gitlab: job }), ...pick('mount') };
}
