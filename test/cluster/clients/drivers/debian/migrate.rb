# migrate.rb URL: runs migrations/ with the migrator of `rails db:migrate`, which holds an advisory lock meanwhile.
require 'active_record'

ActiveRecord::Base.establish_connection(ARGV[0])
ActiveRecord::Migration.verbose = false
puts "applied: #{ActiveRecord::MigrationContext.new('migrations').migrate.map(&:name).join(', ')}"
