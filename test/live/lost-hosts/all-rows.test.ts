import { Pilot } from './pilot.ts';
import { runRow } from './row.ts';
import { LAYOUTS, listLosses } from './table.ts';
import { describeLong } from '../../support/long.ts';

for (const layout of LAYOUTS)
  describeLong(`status leads a pilot with ${layout.title} back to full service`, function () {
    this.timeout(400_000);
    let pilot: Pilot;
    before(async () => {
      pilot = new Pilot(layout);
      await pilot.build();
      await pilot.save();
    });
    after(() => pilot.hosts.close());

    for (const loss of listLosses(layout))
      it(`gone: ${loss.gone.join(', ') || 'none'}; restored: ${loss.restored.join(', ') || 'none'}`, async () => {
        await pilot.rollBack();
        await runRow(pilot, loss);
      });
  });
