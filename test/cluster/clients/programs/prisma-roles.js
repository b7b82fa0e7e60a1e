// Prints for each URL whether Prisma reaches the primary or a standby.
import { PrismaPg } from '@prisma/adapter-pg';
import { PrismaClient } from '@prisma/client';

for (const connectionString of process.argv.slice(2)) {
  const prisma = new PrismaClient({ adapter: new PrismaPg({ connectionString }) });
  const [{ standby }] = await prisma.$queryRaw`select pg_is_in_recovery() as standby`;
  console.log(standby ? 'standby' : 'primary');
  await prisma.$disconnect();
}
