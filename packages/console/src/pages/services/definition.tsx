import type { ServiceDefinition } from '@lockstep/reports/service-reports';
import type { JSX } from 'preact';
import { ClusterFile } from '../../forms/generated-form.tsx';
import { pickDefinition } from '../../api/services.ts';

/** Shows the cluster file that declares a service. It omits the other members of a stored service. */
export function ServiceYaml(props: {
  readonly name: string;
  readonly definition: Partial<ServiceDefinition>;
}): JSX.Element {
  const { name, definition } = props;
  const fields = pickDefinition(definition);
  return (
    <section class="definition" aria-label="Definition">
      <h2>Definition</h2>
      <ClusterFile entries={[{ section: 'services', name, fields }]} fileName={`${name}.yaml`} />
    </section>
  );
}
